/** Faults that damage the volumes of one pod while it is stopped. They need no help from its program. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { FileDamage } from "../../machinery/fault-spec/api.ts";
import type { ValuesOf } from "../../machinery/fault-spec/parameter.ts";
import { DEFAULT_ARMED_MS, type faultDescriptions } from "../../machinery/fault-spec/table.ts";
import type { Stored } from "../../machinery/types.ts";
import { FaultError } from "../errors.ts";
import { type Corruption, chooseFile, findDataFiles } from "../storage/corrupt.ts";
import { watchRepair } from "../storage/repair.ts";
import { restoreSnapshot, takeSnapshot } from "../storage/snapshot.ts";
import { listTree, matcherOf, type TreeEntry, unsharedFiles, type Volume } from "../storage/tree.ts";
import { keptFilesOf } from "../storage/volumes.ts";
import { podsOf, qualifiedNameOf, refOf, requireSamePods } from "../targets.ts";
import { mulberry32 } from "../trigger.ts";
import type { ActiveFault, FaultEnvironment, FaultRef } from "../types.ts";

type Settings<Kind extends "bit-flip" | "old-volume"> = ValuesOf<(typeof faultDescriptions)[Kind]["parameters"]>;
type CommonSettings = Omit<Settings<"old-volume">, "afterMs">;

export const corruptFile =
  (corrupt: Corruption) =>
  async (settings: Settings<"bit-flip">, environment: FaultEnvironment, fault: FaultRef): Promise<ActiveFault> => {
    const target = targetOf(settings, environment);
    const isWanted = matcherOf(settings.files ?? ["*"]);
    const choose = async (random: () => number) => {
      const wanted = unsharedFiles(await target.list()).filter(({ name }) => isWanted(name));
      const file = chooseFile(await findDataFiles(wanted), random);
      if (file) return file;
      throw new FaultError("no-target", `${qualifiedNameOf(target.pod)} has no file with data that may be damaged.`);
    };
    // Refuse before the pod is killed. The real choice has to wait until its files no longer change.
    await choose(() => 0);
    const random = mulberry32(settings.seed ?? 1);
    return strike(target, environment, fault, async () => [await corrupt(await choose(random), random)]);
  };

export async function restoreOldVolume(
  settings: Settings<"old-volume">,
  environment: FaultEnvironment,
  fault: FaultRef,
): Promise<ActiveFault> {
  const { volumes, processes } = environment;
  const target = targetOf(settings, environment);
  const dir = join(volumes.snapshotDir, fault.uid);
  const save = async (): Promise<TreeEntry[]> => {
    processes.freezePod(refOf(target.pod));
    const entries = await target.list();
    await takeSnapshot(entries, dir);
    return entries;
  };
  try {
    const saved = await volumes.exclusively(() => save().finally(() => processes.thawPod(refOf(target.pod))));
    await fault.arm(settings.afterMs ?? DEFAULT_ARMED_MS);
    return await strike(target, environment, fault, async () => restoreSnapshot(saved, await target.list(), dir));
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

interface Target {
  readonly settings: CommonSettings;
  readonly pod: Stored<Pod>;
  readonly volumes: readonly Volume[];
  /** What is in the volumes now, without the files that must be kept. */
  list(): Promise<TreeEntry[]>;
}

function targetOf(settings: CommonSettings, environment: FaultEnvironment): Target {
  const pods = podsOf(environment.registry, settings);
  const [pod] = pods;
  if (!pod || pods.length > 1)
    throw new FaultError("no-target", `This fault damages exactly one pod, but ${pods.length} are selected.`);
  const isKept = keptFilesOf(pod, settings.keep);
  const volumes = environment.volumes.of(pod, settings.volume).filter(({ name }) => !isKept(name));
  if (volumes.length === 0)
    throw new FaultError("no-target", "Volumes with keys or wallets, and those named in keep, are never damaged.");
  environment.volumes.requireCopies(pod, settings.copies);
  return { settings, pod, volumes, list: async () => (await listTree(volumes)).filter(({ name }) => !isKept(name)) };
}

function strike(
  target: Target,
  { registry, clock, processes, volumes }: FaultEnvironment,
  fault: FaultRef,
  damage: () => Promise<FileDamage[]>,
): Promise<ActiveFault> {
  const { pod, settings } = target;
  return volumes.exclusively(async () => {
    fault.signal.throwIfAborted();
    requireSamePods(registry, [pod]);
    const copies = volumes.requireCopies(pod, settings.copies);
    const stopped = settings.restartCopies ? [pod, ...copies] : [pod];
    const files = await processes.whileStopped(stopped.map(refOf), damage);
    const unmark = volumes.markDamaged(fault.name, target.volumes);
    const repair = watchRepair({ registry, clock }, refOf(pod));
    return {
      affected: stopped.map(qualifiedNameOf),
      damage: files.map((file) => ({ pod: pod.metadata.name, ...file })),
      over: repair.done,
      undo() {
        repair.stop();
        unmark();
      },
    };
  });
}
