/**
 * Decides for each hash slot whether this member serves a command, makes it wait, or redirects it to another shard. It
 * goes by each shard's "record" of the slots that it owns and migrates (record.ts). At the end of a migration, the
 * source blocks writes ("frozen"), and the target, once it has all rows ("sealed"), waits for the source's release.
 */
import { latestClaims } from "./map.ts";
import { ownSlots, type ShardRecord } from "./record.ts";
import { SLOTS, type SlotRanges } from "./slot.ts";
import type { Route, SlotClaim } from "./types.ts";

const SERVE: Route = { kind: "serve" };
const WAIT: Route = { kind: "wait" };
const UNKNOWN: Route = { kind: "unknown" };

interface Routes {
  readonly reads: readonly Route[];
  readonly writes: readonly Route[];
}

export class SlotRouter {
  /** In order of the slots. */
  claims: readonly SlotClaim[] = [];
  readonly #shard: number;
  #routes: Routes = { reads: [], writes: [] };
  /** What the claims and the routes were made from. */
  #inputs = { claims: "", moves: "" };

  constructor(shard: number) {
    this.#shard = shard;
  }

  route(slot: number, isWrite: boolean): Route {
    return (isWrite ? this.#routes.writes[slot] : this.#routes.reads[slot]) ?? UNKNOWN;
  }

  /** `throttled` are slots whose writers wait for a copy. Returns whether anything may have changed. */
  update(own: ShardRecord | undefined, otherRecords: readonly ShardRecord[], throttled?: SlotRanges): boolean {
    const records = own ? [own, ...otherRecords] : otherRecords;
    const { outgoing, incoming } = own ?? {};
    const claims = records.map(fingerprintOf).join();
    const moves = `${outgoing?.move.id} ${outgoing?.stage} ${incoming?.move.id} ${incoming?.isSealed} ${!throttled}`;
    if (claims === this.#inputs.claims && moves === this.#inputs.moves) return false;
    if (claims !== this.#inputs.claims) this.claims = latestClaims(records.flatMap((record) => record.claims));
    this.#inputs = { claims, moves };
    this.#routes = routesOf(this.#shard, own, this.claims, throttled);
    return true;
  }
}

/** Differs whenever a shard's slot claims do, since each change raises the epoch of some slots. */
const fingerprintOf = ({ incarnation, claims }: ShardRecord): string =>
  incarnation + claims.reduce((sum, { first, last, epoch }) => sum + (last - first + 1) * epoch, 0);

function routesOf(
  shard: number,
  record: ShardRecord | undefined,
  claims: readonly SlotClaim[],
  throttled?: SlotRanges,
): Routes {
  const reads = new Array<Route>(SLOTS).fill(UNKNOWN);
  const setRoutes = (routes: Route[], slots: SlotRanges | undefined, route: Route): void => {
    for (const [first, last] of slots ?? []) routes.fill(route, first, last + 1);
  };
  setRoutes(reads, record && ownSlots(record), SERVE);
  // A replica may learn that the source released the slots before it has applied the last batch.
  setRoutes(reads, record?.incoming?.move.slots, WAIT);
  // This also overrules the record of a shard that was started from an old copy of its disks.
  for (const { first, last, shard: owner } of claims)
    if (owner !== shard) setRoutes(reads, [[first, last]], { kind: "moved", shard: owner });
  // The source may have released them already, and would send the client back.
  if (record?.incoming?.isSealed) setRoutes(reads, record.incoming.move.slots, WAIT);
  const outgoing = record?.outgoing;
  const blocked = outgoing?.stage === "frozen" ? outgoing.move.slots : outgoing?.stage === "copying" && throttled;
  const writes = blocked ? reads.slice() : reads;
  if (blocked) setRoutes(writes, blocked, WAIT);
  return { reads, writes };
}
