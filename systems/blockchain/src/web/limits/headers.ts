/**
 * The headers that tell clients about limits: draft-ietf-httpapi-ratelimit-headers-10, RFC 9110's Retry-After, and
 * X-RateLimit-Limit and X-RateLimit-Remaining for older clients.
 */
import type { TokenResult } from "./bucket.ts";
import type { BucketCharge, LimitMode } from "./types.ts";

export interface Outcome {
  readonly charge: BucketCharge;
  readonly draw: TokenResult;
}

/** The outcome that matters most: the refusal with the longest wait, or else the bucket with the fewest tokens left. */
export const strictest = (outcomes: readonly Outcome[]): Outcome | undefined =>
  outcomes.reduce<Outcome | undefined>((worst, each) => (worst && !isStricter(each, worst) ? worst : each), undefined);

function isStricter({ draw: a }: Outcome, { draw: b }: Outcome): boolean {
  if (a.allowed !== b.allowed) return b.allowed;
  if (!a.allowed) return a.nextTokenMs > b.nextTokenMs;
  return a.remaining < b.remaining;
}

export const retryAfterSeconds = ({ draw }: Outcome): number => Math.max(1, Math.ceil(draw.nextTokenMs / 1000));

export function limitHeaders(outcomes: readonly Outcome[], mode: LimitMode): Record<string, string> {
  const strictestOutcome = strictest(outcomes);
  if (strictestOutcome === undefined) return { "RateLimit-Mode": mode };
  const { charge, draw } = strictestOutcome;
  const policies = new Set(outcomes.map((outcome) => policy(outcome.charge)));
  return {
    "RateLimit-Policy": [...policies].join(", "),
    RateLimit: `"${charge.name}";r=${draw.remaining};t=${Math.ceil(draw.nextTokenMs / 1000)}`,
    "RateLimit-Mode": mode,
    "X-RateLimit-Limit": String(charge.bucket.capacity),
    "X-RateLimit-Remaining": String(draw.remaining),
    ...(!draw.allowed && { "Retry-After": String(retryAfterSeconds(strictestOutcome)) }),
  };
}

/** The window is the time in which an empty bucket becomes full. */
const policy = ({ name, bucket }: BucketCharge): string =>
  `"${name}";q=${bucket.capacity};w=${Math.max(1, Math.ceil((bucket.capacity * bucket.refillMs) / 1000))}`;
