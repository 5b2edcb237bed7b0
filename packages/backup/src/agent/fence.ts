/** Closes the store once another has taken its place, and tells that one. ../succession/decide.ts has the rule. */
import { isDeepStrictEqual } from "node:util";
import { lastSeenMs, promotionOf } from "../catalogue/lineage.ts";
import { loadCatalogue, loadCatalogues } from "../catalogue/load.ts";
import type { Catalogue } from "../catalogue/types.ts";
import type { Destination } from "../destination/types.ts";
import { recordName } from "../format/names.ts";
import type { Claim, PromotionFacts, Promotions } from "../format/promotions.ts";
import { formatLocation } from "../location.ts";
import {
  claimsOf,
  fenceActionOf,
  type LineStatus,
  lackedWrites,
  lineStatusOf,
  outcomeOf,
  sharedWithSuccessor,
} from "../succession/decide.ts";
import { closingReason, notesOf } from "../succession/notes.ts";
import { PromotionRecords, promotionsOf, recordsIn, recordsOf, type StoredRecord } from "../succession/records.ts";
import type { SuccessionStatus, Successor } from "../succession/status.ts";
import { MINUTE_MS } from "../units.ts";
import { recordParent } from "./claim.ts";
import { within } from "./runtime.ts";
import type { AgentContext } from "./steps.ts";
import type { StoreArchiver } from "./store-archiver.ts";

/** For so long, a store that returns may serve beside its successor. Each look is one request. */
export const FENCE_EVERY_MS = 5000;
const CLOSE_TIMEOUT_MS = 30_000;
/** The catalogues only tell of restores, and of a parent that does not close. */
const CATALOGUES_EVERY_MS = MINUTE_MS;

type Archive = Pick<StoreArchiver, "store" | "shards">;

export class Fence {
  status: SuccessionStatus | undefined;
  readonly #context: AgentContext;
  readonly #flush: (signal: AbortSignal) => Promise<void>;
  readonly #own: PromotionRecords;
  readonly #parent: PromotionRecords | undefined;
  #view: { readonly key: string; readonly atMs: number; readonly catalogues: readonly Catalogue[] } | undefined;
  #parentSeenMs = 0;
  #hasShared = false;
  #openedFor: string | undefined;

  /** `flush` resolves once all that is committed is archived. */
  constructor(context: AgentContext, flush: (signal: AbortSignal) => Promise<void>) {
    const { destination, heritage, signal, system } = context;
    this.#context = context;
    this.#flush = flush;
    const recordsAt = (each: Destination) => new PromotionRecords({ destination: each, signal }, system);
    this.#own = recordsAt(destination);
    this.#parent = heritage?.parentDestination && recordsAt(heritage.parentDestination);
  }

  /** Rejects if its own archive fails, after it has acted on what it knows. */
  async check(archive: Archive): Promise<void> {
    const owed = this.#context.heritage?.promoted;
    const [ownLoad, parentLoad] = await Promise.allSettled([
      this.#own.load(),
      this.#parent && within(this.#context, FENCE_EVERY_MS, async () => this.#parent?.load()),
    ]);
    const [inOwn, inParent] = [resultOf(ownLoad), resultOf(parentLoad)];
    const found = [inOwn, inParent].flatMap((each) => (each ? recordsIn(each) : []));
    const records = promotionsOf([...found, ...(owed ? recordsOf(owed.facts) : [])]);
    // A store that can't write its own archive must still tell its parent, and make way for a successor.
    const [cataloguesLoad] = await Promise.allSettled([this.#catalogues(archive.store, records)]);
    const catalogues = resultOf(cataloguesLoad);
    const line = lineStatusOf(catalogues ?? [], records.claim, archive.store);
    const tellParent = async () => inParent && this.#parent && share(this.#parent, inParent, records, line);
    const isTold = this.#parent
      ? await within(this.#context, FENCE_EVERY_MS, tellParent).catch(() => false)
      : !owed || this.#hasShared || inOwn?.claim.some(({ id }) => id === owed.facts.claim?.id);
    const own = catalogues?.find(({ store }) => store === archive.store);
    const sight = { hasRecords: inOwn !== undefined, hasCatalogues: catalogues !== undefined };
    const { action, claim } = fenceActionOf(line, this.#context.location, sight);
    if (action === "close") {
      const successor = successorOf(claim);
      if (!this.status?.successor) this.#publish(archive, own, { successor });
      this.#publish(archive, own, { successor: await this.#close(archive, own, records, line, successor) });
    } else if (action === "open" || !this.status?.successor) {
      if (action === "open" && claim) await this.#open(claim);
      const isUnanswered = claim?.job !== undefined && !outcomeOf(records.closed, claim);
      const hasGoneOn = this.#parentSeenMs > (claim?.atMs ?? 0) + MINUTE_MS;
      this.#publish(archive, own, {
        isParentServing: isUnanswered && hasGoneOn,
        isParentUntold: isUnanswered && !isTold,
      });
    }
    if (ownLoad.status === "rejected") throw ownLoad.reason;
    await share(this.#own, ownLoad.value, records, line);
    this.#hasShared = true;
    if (cataloguesLoad.status === "rejected") throw cataloguesLoad.reason;
  }

  async #close(
    archive: Archive,
    own: Catalogue | undefined,
    records: Promotions,
    line: LineStatus,
    successor: Successor,
  ) {
    const { source, runtime } = this.#context;
    this.#openedFor = undefined;
    await within(this.#context, CLOSE_TIMEOUT_MS, async (signal) => {
      await source.setClosed?.(closingReason(successor), signal);
      if (!this.status?.successor?.isClosed || !outcomeOf(records.closed, line.lastClaim, [archive.store]))
        await this.#flush(signal);
    });
    // The store was claimed meanwhile, and the next check has its shards.
    if (archive.shards.length === 0) return successor;
    const logs = archive.shards.flatMap((each) => {
      const [{ shard, timeline }, { tip }] = [each.status(), each];
      const first = own?.bases.find((base) => base.shard === shard);
      const { position = { epoch: 0, index: 0 }, timeMs: untilMs = 0 } = first?.facts ?? {};
      const start = { shard, timeline: first?.timeline ?? "", position, untilMs, writtenMs: 0 };
      return tip && timeline ? { shard, timeline, tip, start } : [];
    });
    if (line.lastClaim && !outcomeOf(records.closed, line.lastClaim, [archive.store])) {
      const shards = logs.map(({ shard, timeline, tip: { segments: _, ...end } }) => ({ shard, timeline, ...end }));
      const name = { atMs: runtime.wallMs(), id: runtime.newId() };
      const record = { ...name, claim: line.lastClaim.id, store: archive.store, shards };
      await this.#own.write({ kind: "closed", record });
    }
    const shared = sharedWithSuccessor(records, archive.store, line);
    return { ...successor, isClosed: true, lacks: shared && lackedWrites(logs, shared) };
  }

  async #open(claim: Claim): Promise<void> {
    if (this.#openedFor === claim.id) return;
    await within(this.#context, CLOSE_TIMEOUT_MS, async (signal) =>
      this.#context.source.setClosed?.(undefined, signal),
    );
    this.#openedFor = claim.id;
  }

  async #catalogues(store: string, { claim: claims }: Promotions): Promise<readonly Catalogue[]> {
    const { runtime, system, heritage, destination, signal } = this.#context;
    if (claims.length === 0 && !heritage) return [];
    const [key, atMs] = [`${store} ${claims.length}`, runtime.wallMs()];
    if (this.#view?.key === key && Math.abs(atMs - this.#view.atMs) < CATALOGUES_EVERY_MS) return this.#view.catalogues;
    const catalogues = await loadCatalogues(this.#context, system);
    const own = catalogues.find((each) => each.store === store);
    if (heritage?.promoted?.store === store && !(own && promotionOf(own))) {
      await recordPromotion(this.#context, store, heritage.promoted.facts);
      return loadCatalogues(this.#context, system);
    }
    const parent = own && promotionOf(own)?.store;
    const access = { destination: heritage?.parentDestination ?? destination, signal };
    const lookAtParent = async () => (parent ? lastSeenMs(await loadCatalogue(access, system, parent)) : 0);
    this.#parentSeenMs = await within(this.#context, FENCE_EVERY_MS, lookAtParent).catch(() => this.#parentSeenMs);
    this.#view = { key, atMs, catalogues };
    return catalogues;
  }

  #publish({ store }: Archive, own: Catalogue | undefined, news: Partial<SuccessionStatus>): void {
    const { system, logger } = this.#context;
    const { store: promoted, facts } = this.#context.heritage?.promoted ?? {};
    const known = facts && promoted === store && { promotion: facts.kind, store: facts.cut.store, atMs: facts.atMs };
    const { promotion: kind, store: parent, atMs = 0 } = known || (own && promotionOf(own)) || {};
    const status = { promotion: kind && parent ? { kind, parent, atMs } : undefined, isParentServing: false, ...news };
    const notes = notesOf(system, store, status);
    if (!isDeepStrictEqual(notes, this.status?.notes ?? [])) for (const note of notes) logger.warn(note);
    this.status = status.promotion || status.successor ? { ...status, notes } : undefined;
  }
}

const resultOf = <T>(load: PromiseSettledResult<T>): T | undefined =>
  load.status === "fulfilled" ? load.value : undefined;

/** Gives an archive the records of this line that it lacks, such as those of a promotion while the bucket was away. */
async function share(
  place: PromotionRecords,
  present: Promotions,
  all: Promotions,
  { line }: LineStatus,
): Promise<true> {
  const claims = claimsOf(all.claim, line).map(({ id }) => id);
  const keyOf = ({ kind, record }: StoredRecord) => `${recordName(record)}.${kind}`;
  const known = new Set(recordsIn(present).map(keyOf));
  for (const each of recordsIn(all))
    if (!known.has(keyOf(each)) && claims.includes("claim" in each.record ? each.record.claim : each.record.id))
      await place.write(each);
  return true;
}

const successorOf = ({ store, location, atMs }: Claim): Successor => ({
  store,
  place: formatLocation(location),
  claimedAtMs: atMs,
  isClosed: false,
  lacks: null,
});

/** As a restore, which is what earlier releases take it for. */
export function recordPromotion(
  context: Parameters<typeof recordParent>[0],
  store: string,
  { kind, cut, atMs }: PromotionFacts,
): Promise<void> {
  // An empty shard that only the standby has is in no cut. A planned move has everything, whenever a shard was last heard of.
  const ends = cut.shards.map((shard) => shard.untilMs);
  const untilMs = ends.length === 0 ? atMs : (kind === "planned" ? Math.max : Math.min)(...ends);
  return recordParent(context, store, { reason: "restore", store: cut.store, untilMs, promotion: kind }, atMs);
}
