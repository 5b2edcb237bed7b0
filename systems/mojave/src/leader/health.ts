/**
 * Decides whether a leader should step down. Its process may be running and its Lease renewed although it produces no
 * blocks. To keep leadership from flapping, a leader records that it stepped down, and is not chosen as a successor for
 * a while.
 */
import { type Bytes, decodeRlp, encodeRlp, toInteger } from "@coracle/evm";

/** The sequencers that stepped down because they were unfit, and the height at which the last of them did. */
export interface StepDowns {
  readonly height: bigint;
  readonly members: readonly string[];
}

export interface LeaderHealth {
  readonly id: string;
  readonly height: bigint;
  /** The time since the last block, the term's beginning, or the last moment at which no block was due. */
  readonly sinceBlockMs: number;
  readonly blockMs: number;
  /** Why vital tasks are failing, and for how long. */
  readonly failing: { readonly reason: string; readonly forMs: number } | undefined;
  /** Why there should be no blocks now: an operator has paused them, they wait for Bitcoin, or too few are in sync. */
  readonly pauseReason: string | undefined;
  /** Other sequencers that could take over at once. */
  readonly successors: readonly string[];
  readonly stepDowns: StepDowns | undefined;
}

export type Verdict =
  | { readonly isFit: true }
  /** Without `to`, nobody else would do better, and this leader continues to try. */
  | { readonly isFit: false; readonly reason: string; readonly to?: string };

/** The shortest time without a block that counts as a failure. A slow disk alone must not. */
const STALLED_MS = 10_000;
const STALLED_BLOCKS = 10;
const FAILING_MS = 30_000;
/** A sequencer that stepped down may be chosen as a successor again after this many blocks. */
const COOLDOWN_BLOCKS = 600n;

export function assess(health: LeaderHealth): Verdict {
  const reason = whyUnfit(health);
  if (reason === undefined) return { isFit: true };
  const tried = recentStepDowns(health);
  const to = health.successors.find((id) => !tried.includes(id));
  return { isFit: false, reason, ...(to !== undefined && { to }) };
}

function whyUnfit({ pauseReason, sinceBlockMs, blockMs, failing }: LeaderHealth): string | undefined {
  if (pauseReason !== undefined) return undefined;
  if (sinceBlockMs > Math.max(STALLED_MS, STALLED_BLOCKS * blockMs))
    return `no block for ${Math.round(sinceBlockMs / 1000)} s`;
  return failing && failing.forMs > FAILING_MS ? failing.reason : undefined;
}

const recentStepDowns = ({ stepDowns, height }: Pick<LeaderHealth, "stepDowns" | "height">): readonly string[] =>
  stepDowns && height <= stepDowns.height + COOLDOWN_BLOCKS ? stepDowns.members : [];

/** Returns `stepDowns` with this sequencer added. */
export const withStepDown = (health: Pick<LeaderHealth, "id" | "stepDowns" | "height">): StepDowns => ({
  height: health.height,
  members: [...new Set([...recentStepDowns(health), health.id])],
});

export const encodeStepDowns = ({ height, members }: StepDowns): Bytes =>
  encodeRlp([height, members.map((name) => Buffer.from(name))]);

export function decodeStepDowns(bytes: Bytes): StepDowns {
  const [height, members] = decodeRlp(bytes) as [Bytes, readonly Bytes[]];
  return { height: toInteger(height), members: members.map((name) => Buffer.from(name).toString()) };
}
