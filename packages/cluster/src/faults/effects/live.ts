/**
 * Faults inside pods. Node.js programs cause them themselves: a module that is preloaded into them (`network/preload`)
 * watches a file that describes the faults.
 */
import type { Pod } from "kubernetes-types/core/v1.js";
import { hasProc } from "../../kubelet/process/proc.ts";
import type { Machines } from "../../kubelet/types.ts";
import type { diskCodes } from "../../machinery/fault-spec/common-parameters.ts";
import type { Registry, Stored } from "../../machinery/types.ts";
import type { DiskFault, PodFaults } from "../../network/preload/faults/pod-faults.ts";
import { FaultError } from "../errors.ts";
import { isAimedAtPods, labelOf, namespaceOf, type PodTarget, podFilter, podsOf, refOf } from "../targets.ts";
import type { FaultWorld, Injected } from "../types.ts";

export function skewClock(
  { offsetMs = 0, rate = 1, ...target }: PodTarget & { offsetMs?: number | undefined; rate?: number | undefined },
  world: FaultWorld,
): Injected {
  const skew = { offsetMs, rate, sinceMs: world.clock.now() };
  return notify(target, world, () => ({ clock: [skew] }));
}

interface VolumeTarget extends PodTarget {
  readonly volume?: string | undefined;
}

export const fillVolume = (target: VolumeTarget, world: FaultWorld): Injected =>
  disturbDisk(target, world, { on: "write", code: "ENOSPC" });

export const slowSync = ({ delayMs, ...target }: VolumeTarget & { readonly delayMs: number }, world: FaultWorld) =>
  disturbDisk(target, world, { on: "sync", delayMs });

export const failSync = (
  { code = "EIO", ...target }: VolumeTarget & { readonly code?: (typeof diskCodes)[number] | undefined },
  world: FaultWorld,
) => disturbDisk(target, world, { on: "sync", code });

function disturbDisk({ volume, ...target }: VolumeTarget, world: FaultWorld, fault: DiskFault): Injected {
  if (volume !== undefined && !hasProc)
    throw new FaultError("refused", "Without /proc, the volume of an open file is unknown. Name no volume.");
  return notify(target, world, (pod) => {
    const folders = volume === undefined ? undefined : foldersOf(pod, volume, world.machines);
    return { disk: [{ ...fault, ...(folders && { folders }) }] };
  });
}

/**
 * The folders in which programs see the volume: its mount paths and, for pods without a private root, the host folders
 * behind them.
 */
function foldersOf(pod: Stored<Pod>, volume: string, machines: Machines): string[] {
  const containers = [...(pod.spec?.initContainers ?? []), ...(pod.spec?.containers ?? [])];
  const paths = containers
    .flatMap(({ volumeMounts = [] }) => volumeMounts.filter(({ name }) => name === volume))
    .map(({ mountPath }) => mountPath.replace(/\/$/, ""));
  // A volume can also be reached through the folder above it.
  const behind = machines
    .mountsOf(refOf(pod))
    .flatMap(({ mountPath, hostPath }) =>
      paths
        .filter((path) => `${path}/`.startsWith(`${mountPath}/`))
        .map((path) => hostPath + path.slice(mountPath.length)),
    );
  return [...new Set([...paths, ...behind])];
}

interface NetworkTarget extends PodTarget {
  readonly delayMs: number;
  readonly from?: readonly string[] | undefined;
  readonly fromSelector?: string | undefined;
}

export function delayNetwork({ delayMs, from, fromSelector, ...target }: NetworkTarget, world: FaultWorld): Injected {
  const others: PodTarget = { namespace: namespaceOf(target), pods: from, selector: fromSelector };
  return notify(target, world, () => {
    const peers = isAimedAtPods(others) ? addressesOf(world.registry, others) : undefined;
    return { network: [{ delayMs, ...(peers && { peers }) }] };
  });
}

const addressesOf = (registry: Registry, target: PodTarget): string[] =>
  podsOf(registry, target).flatMap(({ status }) => (status?.podIP ? [status.podIP] : []));

function notify(target: PodTarget, { live, registry }: FaultWorld, faults: (pod: Stored<Pod>) => PodFaults): Injected {
  const isHit = podFilter(target);
  const undo = live.add((pod) => (isHit(pod) ? faults(pod) : undefined));
  return { affected: podsOf(registry, target).map(labelOf), undo };
}
