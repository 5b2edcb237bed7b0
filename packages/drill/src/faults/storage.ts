/** Faults of the embedded cluster that change what is on a member's disk. Both kinds of drill use them. */
import { setTimeout as delay } from "node:timers/promises";
import { mainContainerName, nameOf } from "@coracle/kube";
import { copiesOf, membersLike } from "@coracle/kube/members";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { ScenarioContext } from "../context.ts";
import { type CopiesContext, requireCopies } from "../storage/copies.ts";
import { type FileDamage, requireEmbeddedCluster, strike } from "./fault-objects.ts";
import { hasRestarted } from "./signals.ts";
import type { Fault } from "./types.ts";

export interface StorageContext
  extends CopiesContext,
    Pick<ScenarioContext, "kube" | "namespace" | "holdMs" | "random" | "pause" | "log"> {
  /** Called when the preparations are over. */
  markStart?(): void;
  /** Awaited just before a fault that was armed strikes. */
  beforeStrike?(): Promise<void>;
}

interface StorageFault {
  readonly prefersFollower?: true;
  readonly damagesDisk?: true;
  summary(whose: string): string;
  /** Resolves with what was done, once the pods have started again. Rejects with `impossible` if nothing was. */
  inject(context: StorageContext, pod: Pod): Promise<string>;
}

const MAX_FILES_SHOWN = 4;

const seedOf = (context: StorageContext): number => Math.floor(context.random() * 2 ** 32);

const damaging =
  (kind: "bit-flip" | "lost-tail" | "old-volume"): StorageFault["inject"] =>
  async (context, pod) => {
    await requireEmbeddedCluster(context);
    const copies = await requireCopies(context, pod, { sparesKeys: true });
    const isOldVolume = kind === "old-volume";
    // While the others run, an old member merely catches up. It is dangerous when it can win the first election.
    const settings = isOldVolume ? { afterMs: context.holdMs, restartCopies: true } : { seed: seedOf(context) };
    const expect = () => context.data?.expectDamage(nameOf(pod), { canHide: !isOldVolume });
    return strikeAndRestart(context, { kind, pods: [nameOf(pod)], copies, ...settings }, expect);
  };

/** No damage is expected: a member must survive this without a repair. */
const cutPower = (context: StorageContext, pods: readonly Pod[]): Promise<string> =>
  strikeAndRestart(context, {
    kind: "power-loss",
    pods: pods.map(nameOf),
    afterMs: context.holdMs,
    seed: seedOf(context),
  });

const STORAGE_FAULTS = {
  "bit-flip": {
    summary: (whose) => `one bit of ${whose} stored data flipped`,
    damagesDisk: true,
    inject: damaging("bit-flip"),
  },
  "lost-tail": {
    summary: (whose) => `the end of a file on ${whose} disk lost`,
    damagesDisk: true,
    inject: damaging("lost-tail"),
  },
  "old-volume": {
    summary: (whose) => `${whose} volume set back to a snapshot, and all members started together`,
    // A leader that has restarted often lets the others go first, and would never get to spread its old data.
    prefersFollower: true,
    damagesDisk: true,
    inject: damaging("old-volume"),
  },
  "power-loss": {
    summary: () => "all members killed at once, and their unsynced writes dropped or torn",
    inject: async (context, pod) => cutPower(context, membersLike(pod, await context.pods())),
  },
  "power-loss-one": {
    summary: (whose) => `${whose} pod killed, and its unsynced writes dropped or torn`,
    inject: (context, pod) => cutPower(context, [pod]),
  },
} satisfies Readonly<Record<string, StorageFault>>;

async function strikeAndRestart(
  context: StorageContext,
  spec: Parameters<typeof strike>[1],
  onStruck?: () => void,
): Promise<string> {
  const before = await context.pods();
  const { affected, damage } = await strike(context, spec);
  onStruck?.();
  const killed = before.filter((pod) => affected.includes(`${context.namespace}/${nameOf(pod)}`));
  const how = `${killed.map(nameOf).join(", ")} killed; ${damageText(damage)}`;
  context.data?.note(`${spec.kind}: ${how}.`);
  await context.waitFor("the pods to start again", async () => {
    const now = new Map((await context.pods()).map((pod) => [nameOf(pod), pod]));
    return killed.every((pod) => hasRestarted({ pod, container: mainContainerName(pod) }, now.get(nameOf(pod))));
  });
  return how;
}

function damageText(damage: readonly FileDamage[]): string {
  const shown = damage
    .slice(0, MAX_FILES_SHOWN)
    .map(
      ({ pod, file, offset, change }) => `${pod}:${file}${offset === undefined ? "" : ` at byte ${offset}`}: ${change}`,
    );
  if (damage.length > shown.length) shown.push(`and ${damage.length - shown.length} more`);
  return shown.join("; ") || "no write was there to take back";
}

export interface Aim {
  /** As in "the leader's". */
  readonly whose: string;
  /** Whether the pod that a fault is given leads. */
  readonly isLeader: boolean;
}

type Inject = (context: StorageContext, pod: Pod) => Promise<{ readonly target: string; readonly how: string }>;

/** Makes something of each storage fault, under the fault's name. */
export function mapStorageFaults<T>(
  { whose, isLeader }: Aim,
  make: (summary: string, inject: Inject, damagesDisk: boolean) => T,
) {
  const entries = Object.entries<StorageFault>(STORAGE_FAULTS).map(([name, fault]) => {
    const hitsFollower = isLeader && fault.prefersFollower;
    const inject: Inject = async (context, given) => {
      const others = hitsFollower ? copiesOf(given, await context.pods()) : [];
      const pod = others[Math.floor(context.random() * others.length)] ?? given;
      return { target: nameOf(pod), how: await fault.inject(context, pod) };
    };
    return [
      name,
      make(
        `${fault.summary(hitsFollower ? "a follower's" : whose)} (embedded cluster only)`,
        inject,
        fault.damagesDisk === true,
      ),
    ];
  });
  return Object.fromEntries(entries) as Readonly<Record<keyof typeof STORAGE_FAULTS, T>>;
}

export const storageFaults = mapStorageFaults(
  { whose: "the leader's", isLeader: true },
  (summary, inject, damagesDisk): Fault => ({
    endsTerm: true,
    damagesDisk,
    summary,
    inject: (input) =>
      inject(
        {
          random: Math.random,
          pause: delay,
          ...input.context,
          ...input,
          beforeStrike: async () => input.awaitWrites?.(),
        },
        input.pod,
      ),
  }),
);
