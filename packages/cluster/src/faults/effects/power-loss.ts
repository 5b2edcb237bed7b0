/** A power failure: pods record their changes for a while, are killed at once, and lose what they have not synced. */
import { rm } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import type { Pod } from "kubernetes-types/core/v1.js";
import { hasProc } from "../../kubelet/process/proc.ts";
import type { PodDamage } from "../../machinery/fault-spec/api.ts";
import { DEFAULT_ARMED_MS } from "../../machinery/fault-spec/table.ts";
import type { Stored } from "../../machinery/types.ts";
import { ARMING_MS, nowUs } from "../../network/preload/faults/journal-records.ts";
import { FaultError } from "../errors.ts";
import { createJournal, dropUnsynced, recordedBytes } from "../storage/journal.ts";
import type { Random } from "../storage/roll-back.ts";
import type { Volume } from "../storage/tree.ts";
import { noRunningPodMessage, type PodTarget, podsOf, qualifiedNameOf, refOf, requireSamePods } from "../targets.ts";
import { mulberry32 } from "../trigger.ts";
import type { ActiveFault, FaultEnvironment, FaultRef } from "../types.ts";

const ATTACH_TIMEOUT_MS = 10_000;
/**
 * The power fails early once a journal has this size, since it is read into memory.
 * @limit the embedded cluster: the writes that the fault `power-loss` records before cutting a pod's power | the power
 * is cut early
 */
const MAX_JOURNAL_BYTES = 128 << 20;

interface Settings extends PodTarget {
  readonly afterMs?: number | undefined;
  readonly tear?: boolean | undefined;
  readonly seed?: number | undefined;
}

interface Target {
  readonly pod: Stored<Pod>;
  readonly volumes: readonly Volume[];
  readonly journal: string;
}

export async function cutPower(
  settings: Settings,
  environment: FaultEnvironment,
  fault: FaultRef,
): Promise<ActiveFault> {
  const { registry, processes, live, volumes } = environment;
  const targets = targetsOf(settings, environment, fault);
  const pods = targets.map(({ pod }) => pod);
  const rules = new Map(
    targets.map(({ pod, journal }) => [pod.metadata.uid, { journal: relative(dirname(live.fileFor(pod)), journal) }]),
  );
  const tear = settings.tear === false ? undefined : mulberry32(settings.seed ?? 1);
  const removers: (() => void)[] = [];
  const disarm = (): void => {
    for (const remove of removers) remove();
  };
  try {
    for (const { journal } of targets) await createJournal(journal);
    removers.push(live.add(({ metadata }) => rules.get(metadata.uid)));
    await untilRecording(targets, fault);
    const armedAtUs = nowUs();
    const isFull = () => targets.some(({ journal }) => recordedBytes(journal) > MAX_JOURNAL_BYTES);
    await fault.arm(settings.afterMs ?? DEFAULT_ARMED_MS, isFull);
    const damage = await volumes.exclusively(async () => {
      // A fast disk is hardly ever caught between a write and its sync, unless it stops before the programs do.
      removers.push(live.add(({ metadata }) => (rules.has(metadata.uid) ? { syncsHang: true } : undefined)));
      await fault.wait(ARMING_MS);
      requireSamePods(registry, pods);
      return processes.whileStopped(pods.map(refOf), () => dropAll(targets, armedAtUs, tear).finally(disarm));
    });
    return { affected: pods.map(qualifiedNameOf), damage };
  } finally {
    disarm();
    for (const { journal } of targets) await rm(journal, { force: true });
  }
}

function targetsOf(settings: PodTarget, environment: FaultEnvironment, { uid }: FaultRef): Target[] {
  const { registry, processes, volumes, journalDir } = environment;
  if (!hasProc) throw new FaultError("refused", "power-loss needs /proc, which this machine does not have.");
  const pods = podsOf(registry, settings).filter((pod) => processes.programsOf(refOf(pod)) !== "not-running");
  if (pods.length === 0) throw new FaultError("no-target", noRunningPodMessage(settings, registry));
  return pods.map((pod, index) => ({ pod, volumes: volumes.of(pod), journal: join(journalDir, `${uid}-${index}`) }));
}

/** Resolves once every thread of every pod records. */
async function untilRecording(targets: readonly Target[], fault: FaultRef): Promise<void> {
  const findSilent = () => targets.find(({ journal }) => recordedBytes(journal) <= 0);
  await fault.wait(ATTACH_TIMEOUT_MS, () => !findSilent());
  const silent = findSilent();
  if (silent)
    throw new FaultError(
      "no-target",
      `${qualifiedNameOf(silent.pod)} does not record its writes, so nothing was done. It may be paused, have another power-loss armed, or run no Node.js program.`,
    );
  await fault.wait(ARMING_MS);
}

async function dropAll(targets: readonly Target[], armedAtUs: number, tear?: Random): Promise<PodDamage[]> {
  const damage: PodDamage[] = [];
  for (const { pod, volumes, journal } of targets)
    for (const file of await dropUnsynced(journal, volumes, armedAtUs, tear))
      damage.push({ pod: pod.metadata.name, ...file });
  return damage;
}
