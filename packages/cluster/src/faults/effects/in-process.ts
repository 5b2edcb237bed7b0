/**
 * Faults inside pods. Node.js programs cause them themselves: a module that is preloaded into them (`network/preload`)
 * watches a file that describes the faults.
 */
import type { Pod } from "kubernetes-types/core/v1.js";
import { hasProc } from "../../kubelet/process/proc.ts";
import type { ProcessControl } from "../../kubelet/types.ts";
import type { diskCodes } from "../../machinery/fault-spec/common-parameters.ts";
import type { Registry, Stored } from "../../machinery/types.ts";
import type { DiskFault, PodFaults } from "../../network/preload/faults/pod-faults.ts";
import { FaultError } from "../errors.ts";
import { namespaceOf, type PodTarget, podFilter, podsOf, qualifiedNameOf, refOf, targetsPods } from "../targets.ts";
import type { ActiveFault, FaultEnvironment } from "../types.ts";

export function skewClock(
  { offsetMs = 0, rate = 1, ...target }: PodTarget & { offsetMs?: number | undefined; rate?: number | undefined },
  environment: FaultEnvironment,
): ActiveFault {
  const skew = { offsetMs, rate, sinceMs: environment.clock.now() };
  return injectInto(target, environment, () => ({ clock: [skew] }));
}

interface VolumeTarget extends PodTarget {
  readonly volume?: string | undefined;
}

export const fillVolume = (target: VolumeTarget, environment: FaultEnvironment): ActiveFault =>
  injectDiskFault(target, environment, { on: "write", code: "ENOSPC" });

export const slowSync = (
  { delayMs, ...target }: VolumeTarget & { readonly delayMs: number },
  environment: FaultEnvironment,
) => injectDiskFault(target, environment, { on: "sync", delayMs });

export const failSync = (
  { code = "EIO", ...target }: VolumeTarget & { readonly code?: (typeof diskCodes)[number] | undefined },
  environment: FaultEnvironment,
) => injectDiskFault(target, environment, { on: "sync", code });

function injectDiskFault(
  { volume, ...target }: VolumeTarget,
  environment: FaultEnvironment,
  fault: DiskFault,
): ActiveFault {
  if (volume !== undefined && !hasProc)
    throw new FaultError("refused", "Without /proc, the volume of an open file is unknown. Name no volume.");
  return injectInto(target, environment, (pod) => {
    const folders = volume === undefined ? undefined : foldersOf(pod, volume, environment.processes);
    return { disk: [{ ...fault, ...(folders && { folders }) }] };
  });
}

/**
 * The folders in which programs see the volume: its mount paths and, for pods without a private root, the host folders
 * behind them.
 */
function foldersOf(pod: Stored<Pod>, volume: string, processes: ProcessControl): string[] {
  const containers = [...(pod.spec?.initContainers ?? []), ...(pod.spec?.containers ?? [])];
  const paths = containers
    .flatMap(({ volumeMounts = [] }) => volumeMounts.filter(({ name }) => name === volume))
    .map(({ mountPath }) => mountPath.replace(/\/$/, ""));
  // The volume may also lie inside another mount, and is then reached through that mount's host folder.
  const hostFolders = processes
    .mountsOf(refOf(pod))
    .flatMap(({ mountPath, hostPath }) =>
      paths
        .filter((path) => `${path}/`.startsWith(`${mountPath}/`))
        .map((path) => hostPath + path.slice(mountPath.length)),
    );
  return [...new Set([...paths, ...hostFolders])];
}

interface NetworkTarget extends PodTarget {
  readonly delayMs: number;
  readonly from?: readonly string[] | undefined;
  readonly fromSelector?: string | undefined;
}

export function delayNetwork(
  { delayMs, from, fromSelector, ...target }: NetworkTarget,
  environment: FaultEnvironment,
): ActiveFault {
  const others: PodTarget = { namespace: namespaceOf(target), pods: from, selector: fromSelector };
  return injectInto(target, environment, () => {
    const peers = targetsPods(others) ? addressesOf(environment.registry, others) : undefined;
    return { network: [{ delayMs, ...(peers && { peers }) }] };
  });
}

const addressesOf = (registry: Registry, target: PodTarget): string[] =>
  podsOf(registry, target).flatMap(({ status }) => (status?.podIP ? [status.podIP] : []));

function injectInto(
  target: PodTarget,
  { live, registry }: FaultEnvironment,
  faults: (pod: Stored<Pod>) => PodFaults,
): ActiveFault {
  const isTarget = podFilter(target);
  const undo = live.add((pod) => (isTarget(pod) ? faults(pod) : undefined));
  return { affected: podsOf(registry, target).map(qualifiedNameOf), undo };
}
