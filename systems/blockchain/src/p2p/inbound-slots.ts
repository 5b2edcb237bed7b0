/** Decides whether an inbound connection gets a slot, and which peer is evicted for it. */

import { type EvictionCandidate, selectInboundToEvict } from "./eviction.ts";
import { isLoopback } from "./misbehaviour.ts";

/** One host gets at least this many slots, and at most half of all. */
const MIN_PER_HOST = 8;

export interface SlotRules {
  readonly maxInbound: number;
  readonly isDiscouraged: (host: string) => boolean;
}

/** `evicted` must be disconnected first. Undefined if the new connection must be refused. */
export function findInboundSlot<P extends EvictionCandidate>(
  host: string,
  inbound: readonly P[],
  { maxInbound, isDiscouraged }: SlotRules,
): { readonly evicted?: P } | undefined {
  const fromHost = inbound.filter((peer) => peer.host === host).length;
  // All programs on this machine share one address.
  const hasTooMany = !isLoopback(host) && fromHost >= Math.max(MIN_PER_HOST, maxInbound / 2);
  const isLastSlot = inbound.length + 1 >= maxInbound;
  if (hasTooMany || (isLastSlot && isDiscouraged(host))) return undefined;
  if (inbound.length < maxInbound) return {};
  const evicted = selectInboundToEvict(inbound, isDiscouraged);
  return evicted && { evicted };
}
