/**
 * Finds the store in which the members may archive. The id on their disks is not enough, since every copy of the disks
 * has it. They continue a store only if they run where it ran, and have all that it has archived. Otherwise they get a
 * fork: a store of their own, which names its parent and how much of it they share.
 *
 * In one folder, a restore could join one history's base backup to the other's log, and one agent's retention would
 * delete what the other needs. A copy forks rather than stops, because it may be a disaster recovery, which needs
 * backups at once, or a rehearsal, which must not touch the original's. Nobody can tell which, so both are kept.
 *
 * A fork shares only what it can prove: the last archived entry that the members' log passes through. A chain, or a log
 * that is trimmed, proves nothing.
 */
import { compareWithWitness } from "@coracle/pod";
import { allShards } from "../catalogue/coverage.ts";
import { claimedAtMs, isRestoredSinceBackup, lastRestore, lastSeenMs, placeOf } from "../catalogue/lineage.ts";
import { listSegments, loadCatalogue, loadStores } from "../catalogue/load.ts";
import type { Branch, Catalogue } from "../catalogue/types.ts";
import { DivergedError, isBackupError, isDiverged } from "../errors.ts";
import { diskIdOf, forkName, recordKey, shardSetKey, storeRoot } from "../format/names.ts";
import { noBytes } from "../format/objects.ts";
import { encodeRecord, type ParentRecord } from "../format/records.ts";
import { fingerprintOf, isElsewhere, type Location } from "../location.ts";
import type { BaseFacts } from "../source.ts";
import { type Trust, trustOf } from "../succession/obey.ts";
import { type ArchiveContext, describeSource, logEndOf, type Sighting, storeChanged } from "./context.ts";
import { namedTip, type Point, readLogAfter, relationTo } from "./histories.ts";
import { resumePoint } from "./segments.ts";

export interface ClaimContext extends ArchiveContext {
  readonly system: string;
  readonly location: Location;
  /** Whether the store is closed once a standby is promoted. */
  readonly canClose?: boolean | undefined;
  readonly retentionMs?: number | undefined;
  /** Default: what follows from the recipients. */
  readonly trust?: Trust | undefined;
}

/** A store that the members have turned out not to continue. */
export interface Departure {
  readonly store: string;
  readonly reason: "copy" | "behind";
  /** They share nothing after this moment. */
  readonly untilMs?: number;
}

/** How many of a parent's segments are tried for the last one that the members share. */
const MAX_PROBES = 1000;

/** Records this location as the store's owner, and resolves with the store's catalogue. */
export async function claimStore(context: ClaimContext, sighting: Sighting, departure?: Departure): Promise<Catalogue> {
  const family = await loadFamily(context, sighting);
  const own = ownStores(family, context.location);
  const store =
    family.length === 0
      ? sighting.store
      : ((await findContinued(context, sighting, own, departure))?.store ??
        (await fork(context, sighting, family, departure)));
  // Claims are ordered by their times, also if the clock has gone back.
  await recordOwner(context, store, Math.max(0, ...own.map(claimedAtMs)) + 1);
  const [left] = family.some((each) => each.store === store) ? [] : own;
  // A restore may have been recorded meanwhile. Its command looks for a fork afterwards, so one sees the other.
  const latest = left && (await loadCatalogue(context, context.system, left.store));
  if (latest && lastRestore(latest)?.id !== lastRestore(left)?.id) await passOnRestore(context, latest, store);
  return loadCatalogue(context, context.system, store);
}

/**
 * Like `claimStore`, but if an agent here has claimed a store, it is for that agent to fork. Members that continue an
 * earlier store get that one, since their agent is about to return to it.
 */
export async function findOwnStore(context: ClaimContext, sighting: Sighting): Promise<Catalogue> {
  const own = ownStores(await loadFamily(context, sighting), context.location);
  const continued = own.length > 1 ? await findContinued(context, sighting, own, undefined) : undefined;
  return continued ?? own[0] ?? claimStore(context, sighting);
}

export async function recordOwner(context: ClaimContext, store: string, minMs = 0): Promise<void> {
  const { destination, runtime, location, signal, system } = context;
  const name = { atMs: Math.max(runtime.wallMs(), minMs), id: runtime.newId() };
  const key = recordKey(storeRoot(system, store), "owner", name);
  const closing = context.canClose && (context.trust ?? trustOf(context.recipients)).closing;
  const closes = closing && { canClose: closing === "any", closing };
  await destination.put(key, encodeRecord(key, { location, ...closes, retentionMs: context.retentionMs }), signal);
}

export async function recordParent(
  context: Pick<ClaimContext, "destination" | "runtime" | "signal" | "system">,
  store: string,
  record: ParentRecord,
  atMs = context.runtime.wallMs(),
): Promise<void> {
  const { destination, runtime, signal, system } = context;
  const key = recordKey(storeRoot(system, store), "parent", { atMs, id: runtime.newId() });
  await destination.put(key, encodeRecord(key, record), signal);
}

/** For a system without a log: throws a `DivergedError` if a backup has less than the one before it. */
export function checkNotBehind(facts: BaseFacts, previous: BaseFacts): void {
  // A restore that raises the epoch may lower the height.
  if (facts.position.epoch > previous.position.epoch) return;
  const stateOf = ({ position }: BaseFacts) => ({ store: "store", position: position.index });
  if (compareWithWitness(stateOf(facts), stateOf(previous)).kind === "behind")
    throw new DivergedError(`The members have less (${facts.summary}) than their last backup (${previous.summary}).`);
}

/** The stores of these disks. One without an owner and without backups is what an interrupted claim has left. */
async function loadFamily(context: ClaimContext, sighting: Sighting): Promise<Catalogue[]> {
  const stores = await loadStores(context, context.system, (store) => diskIdOf(store) === diskIdOf(sighting.store));
  return stores.filter(({ owners, bases, hasData }) => owners.length > 0 || bases.length > 0 || hasData);
}

/** The one that was claimed last comes first. An archive of 0.2.0 has no owner, and goes to the first that continues it. */
const ownStores = (family: readonly Catalogue[], location: Location): Catalogue[] =>
  family
    .filter((each) => (placeOf(each) ? !isElsewhere(placeOf(each), location) : diskIdOf(each.store) === each.store))
    .sort((a, b) => claimedAtMs(b) - claimedAtMs(a));

/** The last store goes on unless the members contradict it. They return to an earlier one only if they prove it. */
async function findContinued(
  context: ClaimContext,
  { shards }: Sighting,
  own: readonly Catalogue[],
  departure: Departure | undefined,
): Promise<Catalogue | undefined> {
  let unrefuted: Catalogue | undefined;
  for (const catalogue of own) {
    if (catalogue.store === departure?.store && !isRestoredSinceBackup(catalogue)) continue;
    const ask = async (shard: number) => {
      const tip = (await namedBranch(context, catalogue, shard))?.tip;
      return tip ? probe(context, shard, tip) : "unknown";
    };
    const answers = await Promise.all(shards.map(ask));
    if (answers.every((answer) => answer === "shared")) return catalogue;
    if (catalogue === own[0] && !answers.includes("diverged")) unrefuted = catalogue;
    // A store that was claimed before it had any backup is not given up for its parent.
    if (unrefuted?.bases.length === 0) break;
  }
  return unrefuted;
}

async function fork(
  context: ClaimContext,
  sighting: Sighting,
  family: readonly Catalogue[],
  departure: Departure | undefined,
): Promise<string> {
  const [own] = ownStores(family, context.location);
  const hasLeft = own !== undefined && own.store === departure?.store;
  const maxMs = (hasLeft ? departure.untilMs : undefined) ?? Infinity;
  const candidates = [];
  for (const catalogue of own ? [own] : family.toSorted((a, b) => lastSeenMs(b) - lastSeenMs(a))) {
    const ends = sighting.shards.map((shard) => sharedUntil(context, catalogue, shard, maxMs).catch(() => 0));
    candidates.push({ store: catalogue.store, untilMs: Math.min(...(await Promise.all(ends))) });
  }
  const parent = candidates.reduce((best, each) => (each.untilMs > best.untilMs ? each : best));
  if ((await describeSource(context)).store !== sighting.store) throw storeChanged();
  // Processes that fork at once arrive at the same name, and so does a second attempt.
  for (let number = 0; ; number++) {
    const store = forkName(
      diskIdOf(sighting.store),
      fingerprintOf(JSON.stringify([parent.store, context.location, number])),
    );
    if (family.some((each) => each.store === store)) continue;
    await recordParent(context, store, { ...parent, reason: hasLeft ? departure.reason : own ? "behind" : "copy" });
    if (own) await passOnRestore(context, own, store);
    await passOnShards(context, family, store, sighting);
    return store;
  }
}

/** Members on old disks answer no agent until they are restored, so the restore may be recorded before they fork. */
async function passOnRestore(context: ClaimContext, parent: Catalogue, fork: string): Promise<void> {
  const restore = lastRestore(parent);
  if (!restore || restore.atMs < lastSeenMs(parent)) return;
  const { reason, store, untilMs, shard } = restore;
  await recordParent(context, fork, { reason, store, untilMs, shard }, context.runtime.wallMs() + 1);
}

/**
 * A fork may archive its shards' logs from their beginning. It must not offer those early moments without the shards
 * that have been removed since, so it records that they may have existed until its members were first seen.
 */
async function passOnShards(context: ClaimContext, family: readonly Catalogue[], fork: string, { shards }: Sighting) {
  const all = [...new Set([...shards, ...family.flatMap(allShards)])].sort((a, b) => a - b);
  if (all.length === shards.length) return;
  const key = shardSetKey(storeRoot(context.system, fork), { shards: all, timeMs: 0, sinceMs: 0 });
  await context.destination.put(key, noBytes, context.signal);
}

/** The last archived moment of a shard that the members' log passes through, or 0 if it can't show any. */
async function sharedUntil(context: ClaimContext, catalogue: Catalogue, shard: number, maxMs: number): Promise<number> {
  const branch = await namedBranch(context, catalogue, shard);
  if (!branch) return 0;
  const end = await logEndOf(context, shard);
  const { lineage } = branch.tip;
  const { sharedIndex = Infinity } = relationTo(branch.tip, end?.lineage) ?? {};
  let [maxIndex, probes] = [Math.min(end?.index ?? Infinity, sharedIndex), 0];
  for await (const point of pointsOf(context, catalogue.root, branch, maxIndex)) {
    if (point.position.index > maxIndex || point.untilMs > maxMs) continue;
    const answer = await probe(context, shard, { ...point, lineage });
    if (answer === "shared") return point.untilMs;
    if (answer === "unknown" || ++probes === MAX_PROBES) break;
    maxIndex = point.position.index - 1;
  }
  return 0;
}

/** Where the branch's segments end, newest first. Spans that begin beyond `maxIndex` are not listed. */
async function* pointsOf(
  context: ClaimContext,
  root: string,
  { spans, tip }: Branch,
  maxIndex: number,
): AsyncGenerator<Point> {
  yield tip;
  for (const [at, span] of [...spans.entries()].reverse()) {
    if (span.after.index > maxIndex) continue;
    const count = (spans[at + 1]?.parent ?? tip).segments;
    for (const { number, lastIndex, untilMs } of (await listSegments(context, root, span)).reverse())
      if (number < count) yield { position: { epoch: span.epoch, index: lastIndex }, untilMs };
    yield { position: span.after, untilMs: span.fromMs };
  }
}

/** `unknown`: the system has no log, its members don't answer, or they no longer keep that entry. */
async function probe(context: ClaimContext, shard: number, point: Point) {
  try {
    return (await readLogAfter(context, shard, point)) ? "shared" : "unknown";
  } catch (error) {
    return isDiverged(error) ? "diverged" : "unknown";
  }
}

/** Where the archive of a shard ends. Undefined if that can't be compared with the members' log. */
async function namedBranch(context: ClaimContext, catalogue: Catalogue, shard: number): Promise<Branch | undefined> {
  const branch = context.source.readLog && resumePoint(catalogue, shard);
  try {
    return branch && { ...branch, tip: await namedTip(context, catalogue.root, branch) };
  } catch (error) {
    if (isBackupError(error, "log-gap")) return undefined;
    throw error;
  }
}
