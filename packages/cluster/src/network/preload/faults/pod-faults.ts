/**
 * The faults of one pod, in the form that the module preloaded into its processes reads. Pure, and without imports,
 * since every module makes the start of every Node.js process in a pod slower.
 */

/** The pod's clock is `offsetMs` ahead of the real time. Since `sinceMs`, it also runs `rate` times as fast. */
export interface ClockSkew {
  readonly offsetMs: number;
  readonly rate: number;
  /** In real time, in milliseconds since the epoch. */
  readonly sinceMs: number;
}

export interface DiskFault {
  /** The affected calls: those that use disk space, or those that make data durable. */
  readonly on: "write" | "sync";
  /** The affected folders, as the program sees them. If absent, all are affected. */
  readonly folders?: readonly string[];
  readonly delayMs?: number;
  /** The error code of the system. If absent, the call succeeds. */
  readonly code?: string;
}

export interface DelayFault {
  readonly delayMs: number;
  /** The addresses of the affected peers. If absent, all are affected. */
  readonly peers?: readonly string[];
}

export interface PodFaults {
  readonly clock?: readonly ClockSkew[];
  readonly disk?: readonly DiskFault[];
  readonly network?: readonly DelayFault[];
  /** The undo journal of an armed power loss, relative to the folder of this file, whose path varies by pod. */
  readonly journal?: string;
  /** The power is about to fail: writes go on, but no sync returns. */
  readonly syncsHang?: true;
}

/** The pod's time when the real time is `nowMs`. */
export const skewedTime = (skews: readonly ClockSkew[] | undefined, nowMs: number): number =>
  skews === undefined
    ? nowMs
    : Math.floor(
        skews.reduce((now, { offsetMs, rate, sinceMs }) => now + offsetMs + (rate - 1) * (nowMs - sinceMs), nowMs),
      );

/** The result of all faults for one call on a file: delays are added, and the first error counts. */
export function diskFaultEffect(
  faults: readonly DiskFault[],
  on: DiskFault["on"],
  path: string | undefined,
): { readonly delayMs: number; readonly code: string | undefined } {
  const matching = faults.filter((fault) => fault.on === on && isBelow(path, fault.folders));
  return {
    delayMs: matching.reduce((sum, { delayMs = 0 }) => sum + delayMs, 0),
    code: matching.find(({ code }) => code !== undefined)?.code,
  };
}

const isBelow = (path: string | undefined, folders: readonly string[] | undefined): boolean =>
  folders === undefined ||
  (path !== undefined && folders.some((folder) => path === folder || path.startsWith(`${folder}/`)));

/** How much later data from `peer` arrives. */
export const delayFrom = (faults: readonly DelayFault[] | undefined, peer: string | undefined): number =>
  faults === undefined
    ? 0
    : faults
        .filter(({ peers }) => peers === undefined || peers.includes(peer ?? ""))
        .reduce((sum, { delayMs }) => sum + delayMs, 0);

/** Combines all faults of one pod. */
export const mergeFaults = (parts: readonly PodFaults[]): PodFaults => {
  const clock = parts.flatMap((part) => part.clock ?? []);
  const disk = parts.flatMap((part) => part.disk ?? []);
  const network = parts.flatMap((part) => part.network ?? []);
  const [journal] = parts.flatMap((part) => part.journal ?? []);
  return {
    ...(journal !== undefined && { journal }),
    ...(parts.some((part) => part.syncsHang) && { syncsHang: true }),
    ...(clock.length > 0 && { clock }),
    ...(disk.length > 0 && { disk }),
    ...(network.length > 0 && { network }),
  };
};
