/** The agent's variables START_FROM_URL, START_FROM_STORE, START_FROM_TIME and START_FROM_KEY. */
import type { HealthServer, Logger, Phase } from "@coracle/pod";
import { registerFirstLoadMetric } from "../agent/metrics.ts";
import { storeOf } from "../destination/locate.ts";
import type { Destination } from "../destination/types.ts";
import { parseIdentities } from "../encryption.ts";
import { BackupError } from "../errors.ts";
import { keepLoadingIfAwaited, loadIfAwaited } from "../install/first-load.ts";
import { locationOf } from "../location.ts";
import { parseTime } from "../parse-time.ts";
import type { BackupSystem } from "../source.ts";
import { destinationOf } from "./inputs.ts";

interface AgentPod {
  readonly logger: Logger;
  readonly health: Pick<HealthServer, "hold" | "metrics">;
  readonly scratch: string | undefined;
  /** The agent's own. */
  readonly destination: Destination;
}

/** Resolves once the store has its data, so that an empty store is not archived, and `helm --wait` waits for the load. */
export async function startFromBackup(
  system: BackupSystem,
  env: NodeJS.ProcessEnv,
  { logger, health, scratch, destination }: AgentPod,
): Promise<Phase[]> {
  const { START_FROM_URL: url, START_FROM_STORE: store, START_FROM_TIME: time, START_FROM_KEY: key } = env;
  if (!url) return [];
  const { firstLoad } = system;
  if (!firstLoad)
    throw new BackupError("bad-setting", `${system.name} takes no START_FROM_URL. Use: coracle restore ${system.name}`);
  let lastProblem = "";
  const source = await destinationOf(system.name, env, url);
  const options = {
    store: storeOf(source, store || undefined),
    toTimeMs: time ? parseTime(time) : undefined,
    identities: key ? await parseIdentities(key, "START_FROM_KEY") : [],
    destination: source,
    location: locationOf(system, env),
    recordIn: destination,
    scratch,
    log: (line: string) => logger.info(line),
    onAwaited: await registerFirstLoadMetric(health.metrics, system.name),
    onProblem(problem: string) {
      const reason = problem.replaceAll("--store ", "startFromBackup.store=");
      if (reason !== lastProblem) logger.warn("can't start the store from a backup yet, if it needs one", { reason });
      lastProblem = reason;
    },
  };
  health.hold("a new store gets its backup first; see the log");
  await loadIfAwaited(system, firstLoad, { ...options, signal: new AbortController().signal });
  const keepLoading = (signal: AbortSignal) => keepLoadingIfAwaited(system, firstLoad, { ...options, signal });
  return [
    {
      name: "first-load",
      start: (pod) => pod.supervise("first-load", keepLoading),
      stop: () => options.destination[Symbol.dispose](),
    },
  ];
}
