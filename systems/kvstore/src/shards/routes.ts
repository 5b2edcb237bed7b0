/** What a member does with a command for each slot, by its own record and the claims of the others. */
import type { SlotMap } from "./map.ts";
import { ownSlots, type ShardRecord } from "./record.ts";
import { SLOTS, type SlotRanges } from "./slot.ts";
import type { Route } from "./types.ts";

const SERVE: Route = { kind: "serve" };
const WAIT: Route = { kind: "wait" };
const UNKNOWN: Route = { kind: "unknown" };

export interface Routes {
  readonly reads: readonly Route[];
  readonly writes: readonly Route[];
}

/** `map` must include the record's claims. `throttled` are slots whose writers wait for a copy. */
export function routesOf(shard: number, record: ShardRecord | undefined, map: SlotMap, throttled?: SlotRanges): Routes {
  const reads = new Array<Route>(SLOTS).fill(UNKNOWN);
  const fill = (routes: Route[], slots: SlotRanges | undefined, route: Route): void => {
    for (const [first, last] of slots ?? []) routes.fill(route, first, last + 1);
  };
  fill(reads, record && ownSlots(record), SERVE);
  // A replica may hear of the release before it has the seal.
  fill(reads, record?.incoming?.move.slots, WAIT);
  // This also overrules the record of a shard that was started from an old copy of its disks.
  for (const { first, last, shard: owner } of map.claims)
    if (owner !== shard) fill(reads, [[first, last]], { kind: "moved", shard: owner });
  // The source may have released them already, and would send the client back.
  if (record?.incoming?.isSealed) fill(reads, record.incoming.move.slots, WAIT);
  const writes = reads.slice();
  const stage = record?.outgoing?.stage;
  if (stage === "frozen") fill(writes, record?.outgoing?.move.slots, WAIT);
  if (stage === "copying") fill(writes, throttled, WAIT);
  return { reads, writes };
}
