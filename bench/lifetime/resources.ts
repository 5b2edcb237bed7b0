/** What is sampled, with its unit and its usual law. A system adds the laws of its files. */
import type { Law } from "./verdict.ts";

export const MIB = 2 ** 20;
const MEBIBYTES = { unit: "MiB", per: MIB };
const SECONDS = { unit: "s", per: 1 };
const COUNT = { unit: "", per: 1 };
const flat = (noise: number, more: Partial<Law> = {}): Law => ({ follows: "nothing", noise, ...more });

export const RESOURCES = {
  /** Without mapped files, which the kernel takes back when it needs to. */
  memory: { ...MEBIBYTES, law: flat(16 * MIB, { warmUpSeconds: 150 }) },
  "open files": { ...COUNT, law: flat(8, { warmUpSeconds: 10 }) },
  /** The CPU time that the main thread spends while a probe waits. Unlike the wait, a busy machine does not change it. */
  "longest stall": { ...SECONDS, law: flat(1) },
  "time of a restart": { ...SECONDS, law: flat(10) },
  "CPU time of a restart": { ...SECONDS, law: flat(2) },
  /** All files of a volume, but for those of a log with a law of its own. */
  files: { ...MEBIBYTES, law: flat(16 * MIB) },
  log: { ...MEBIBYTES, law: flat(16 * MIB) },
  archive: { ...MEBIBYTES, law: flat(16 * MIB) },
  "objects in the archive": { ...COUNT, law: flat(100) },
} as const;

export type Resource = keyof typeof RESOURCES;

/** lease-log keeps 256 MiB for replicas, in segments of 32. Each segment is an open file. */
export const LEASE_LOG = { segments: 256 / 32 + 1, segmentBytes: 32 * MIB, cacheBytes: 32 * MIB };
export const LEASE_LOG_LAW = flat(LEASE_LOG.segmentBytes, { allowance: LEASE_LOG.segments * LEASE_LOG.segmentBytes });

/** V8 shrinks the young generation of a quiet worker thread, and lets it grow again to two spaces of 16 MiB. */
export const YOUNG_GENERATION_BYTES = 2 * 16 * MIB;
/** V8 lets buffers grow by this much before it collects the dead ones (`kExternalAllocationSoftLimit`). */
export const DEAD_BUFFER_BYTES = 64 * MIB;

/**
 * The usual law, but members whose names match may add so much to what they have after their warm-up. Each amount must
 * be a sum of bounds in the product. One that is fitted to a run would hide that run's leak.
 */
export const allowing =
  (resource: Resource, ...allowances: readonly (readonly [members: RegExp, amount: number])[]) =>
  (member: string): Law => {
    const [, allowance] = allowances.find(([members]) => members.test(member)) ?? [];
    return { ...RESOURCES[resource].law, ...(allowance !== undefined && { allowance, isAllowanceOnTop: true }) };
  };

export function formatAmount(resource: Resource, value: number): string {
  const { unit, per } = RESOURCES[resource];
  return `${(value / per).toLocaleString("en", { maximumSignificantDigits: 3 })} ${unit}`.trim();
}
