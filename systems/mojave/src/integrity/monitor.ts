/** How mojave's programs report on their stored data, and what they do while it keeps them from starting. */
import { type Damage, damageIn } from "@coracle/base/integrity";
import {
  type IntegrityMonitor,
  type IntegrityOptions,
  type IntegritySource,
  monitorIntegrity,
  podIdentity,
} from "@coracle/pod";
import { messageOf } from "../errors.ts";

/** Sequencers and nodes, which compare their blocks' hashes. */
export const ROLLUP_GROUP = "rollup";

type MonitorOptions = Omit<IntegrityOptions, "member" | "prefix">;

/** Without a `group`, the member is compared with no other. */
export function monitorData(options: MonitorOptions): IntegrityMonitor {
  const { name } = podIdentity();
  return monitorIntegrity({ group: name, ...options, member: name, prefix: "mojave" });
}

/** For a wait before `runPod` that may take for ever. A container's first process ignores signals that it does not handle. */
export function exitingOnSignal<T>(waiting: Promise<T>): Promise<T> {
  const exit = () => process.exit(0);
  process.once("SIGTERM", exit);
  return waiting.finally(() => process.off("SIGTERM", exit));
}

/** Watches a key's file. No other member has that key, so nothing is repaired. */
export class KeyGuard implements IntegritySource {
  readonly check: () => Promise<void>;
  #damage: Damage | undefined;

  constructor(check: () => Promise<void>) {
    this.check = check;
  }

  onDamage(damage: Damage): void {
    this.#damage ??= damage;
  }

  problem() {
    return this.#damage && ({ ...this.#damage, state: "damaged" } as const);
  }

  digests() {
    return [];
  }
}

/**
 * Throws the error, unless it is a pod's damaged key. Such a pod stays up and serves only its health port, so that the
 * alert fires, and an operator can put the key back with `kubectl exec`.
 */
export async function haltOnDamagedKey(
  error: unknown,
  { logger, startHealth }: Pick<MonitorOptions, "logger"> & { startHealth(): Promise<MonitorOptions["health"]> },
): Promise<never> {
  const damage = damageIn(error);
  if (!damage || !podIdentity().inKubernetes) throw error;
  logger.error("not starting, because the key is damaged", { reason: messageOf(error) });
  const source = new KeyGuard(() => Promise.reject(error));
  source.onDamage(damage);
  monitorData({ source, logger, health: await startHealth() }).start();
  return exitingOnSignal(new Promise<never>(() => undefined));
}
