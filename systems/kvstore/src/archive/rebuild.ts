/** Turns base backups and the archived log into an ordinary backup file. One shard's store is open at a time. */
import { randomUUID } from "node:crypto";
import { createReadStream, statSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { BackupError } from "@coracle/backup";
import type { RebuildTarget, RecoveryContext, ShardHistory } from "@coracle/backup/archive";
import { type BackupRows, backupName } from "../backup/backup-file.ts";
import { mergeCopies, type ShardCopy, summarizeSnapshot } from "../backup/shards/merge.ts";
import { keysIn } from "../backup/snapshot-keys.ts";
import { countSlots, SLOTS, type SlotRanges, slotOf, slotTable, without } from "../shards/slot.ts";
import type { SnapshotSlots } from "../shards/types.ts";
import { isExpired } from "../store/encoding/value.ts";
import { hasSplitStrings } from "../store/format-mark.ts";
import { usedBytesOf } from "../store/lmdb/pages.ts";
import { encodeInPieces } from "../store/snapshot.ts";
import type { Store } from "../store/store.ts";
import { describeKeys } from "./content.ts";
import { asStep, type SizedChunks } from "./progress.ts";
import { applyEntry, replay, withScratchStore } from "./replay.ts";
import {
  type AwaitedSource,
  acceptanceIn,
  chooseSources,
  type ReplayedShard,
  type SlotSource,
} from "./slot-sources.ts";

/** How far past the target an acceptance is looked for. */
const MAX_CLOCK_SKEW_MS = 600_000;
const ALL_SLOTS: SlotRanges = [[0, SLOTS - 1]];

interface SlotsCopy extends ShardCopy {
  readonly slots: SlotRanges;
}

const dirOf = ({ scratch }: RecoveryContext, shard: number): string => join(scratch, `shard-${shard}`);

/** See `BackupSystem.rebuild`. It rebuilds all shards even if one is wanted, whose slots may have been anywhere then. */
export async function rebuild(
  context: RecoveryContext,
  histories: readonly ShardHistory[],
  target: RebuildTarget,
): Promise<string> {
  const shards: ReplayedShard[] = [];
  for (const history of histories)
    await withScratchStore(dirOf(context, history.shard), async (store) => {
      shards.push(await replay(context, store, history));
      if (store.isImporting) throw duringImport(target.timeMs);
    });
  const isUnsharded = shards.some(({ shard }) => shard === 0) && shards.every(({ record }) => !record);
  if (isUnsharded)
    return withScratchStore(dirOf(context, 0), async (store) => {
      const { at, chunks } = await store.backup();
      return writeBackup(context, target, at, { chunks, sizeBytes: usedBytesOf(store.use) });
    });
  const sources = chooseSources(shards);
  const copies: SlotsCopy[] = [];
  for (const history of histories.toSorted((a, b) => a.shard - b.shard)) {
    const own = sources.filter(({ shard }) => shard === history.shard);
    copies.push(...(await copyShard(context, history, own, target.timeMs)));
  }
  const slots = slotsOfBackup(copies, target);
  const sizeBytes = copies.reduce((sum, { file }) => sum + statSync(file).size, 0);
  return writeBackup(context, target, (copies[0] as SlotsCopy).header, {
    chunks: mergeCopies(copies, slots),
    sizeBytes,
  });
}

/** Undefined if the copies have all slots. Only one shard's restore can do with fewer, and it checks which it needs. */
function slotsOfBackup(copies: readonly SlotsCopy[], { shard, timeMs }: RebuildTarget): SnapshotSlots | undefined {
  const missing = copies.reduce((left, { slots }) => without(left, slots), ALL_SLOTS);
  if (missing.length === 0) return undefined;
  if (shard === undefined || copies.length === 0) throw slotsMissing(missing, timeMs);
  const claims = without(ALL_SLOTS, missing).map(([first, last]) => ({ first, last, shard, epoch: 0 }));
  return { storeId: "", shard, claims };
}

const duringImport = (timeMs: number): BackupError =>
  new BackupError(
    "out-of-range",
    `At ${new Date(timeMs).toISOString()}, a migration from Redis was under way, so the data may be half a copy. ` +
      "Nothing was changed. With --to-time, choose a time before the migration, or after its cut-over.",
  );

const slotsMissing = (missing: SlotRanges, timeMs: number): BackupError =>
  new BackupError(
    "out-of-range",
    `At ${new Date(timeMs).toISOString()}, ${countSlots(missing)} slots belonged to a shard that is not archived for that moment: ` +
      "it was lost, or was just being added or removed. Nothing was changed. Choose another time with --to-time.",
  );

/** Copies the slots that come from one replayed shard, and deletes its store. */
async function copyShard(
  context: RecoveryContext,
  history: ShardHistory,
  sources: readonly SlotSource[],
  timeMs: number,
): Promise<readonly SlotsCopy[]> {
  const dir = dirOf(context, history.shard);
  const copies: SlotsCopy[] = [];
  const copy = async (store: Store, slots: SlotRanges): Promise<void> =>
    void copies.push(await copySlots(context, store, history.shard, slots));
  await withScratchStore(dir, async (store) => {
    for (const { at, slots } of sources) if (at === "target-time") await copy(store, slots);
    const awaited = sources.filter((source) => source.at === "acceptance");
    for await (const slots of replayToAcceptances(store, history, awaited, timeMs)) await copy(store, slots);
  });
  await rm(dir, { recursive: true });
  for (const { index, slots } of sources.filter((source) => source.at === "release")) {
    await withScratchStore(dir, async (store) => {
      await replay(context, store, history, index);
      await copy(store, slots);
    });
    await rm(dir, { recursive: true });
  }
  return copies;
}

/** Replays past the target, and pauses whenever the store has just accepted awaited slots. */
async function* replayToAcceptances(
  store: Store,
  history: ShardHistory,
  sources: readonly AwaitedSource[],
  timeMs: number,
): AsyncGenerator<SlotRanges> {
  if (sources.length === 0) return;
  let awaited = sources;
  for await (const entries of history.entriesBeyond())
    for (const entry of entries) {
      if (entry.timeMs > timeMs + MAX_CLOCK_SKEW_MS) return;
      const before = store.ownership.record;
      applyEntry(store, entry);
      const { record } = store.ownership;
      if (!record || record === before) continue;
      const { accepted, waiting } = acceptanceIn(record, awaited);
      if (accepted.length > 0) yield accepted;
      if (waiting.length === 0) return;
      awaited = waiting;
    }
}

/** Writes the keys of these slots to a file, also if the shard hides them. The merge drops other keys' parts. */
async function copySlots(context: RecoveryContext, store: Store, shard: number, slots: SlotRanges): Promise<SlotsCopy> {
  const file = join(context.scratch, randomUUID());
  const marks = { hasShardsFormat: true, hasSplitStrings: hasSplitStrings(store.reader().parts) };
  const header = { ...store.applied(), timeMs: store.timeMs, ...marks };
  const wanted = slotTable(slots);
  const content = async function* (): AsyncGenerator<BackupRows> {
    const { chunks } = await store.snapshot();
    const all = { chunks, sizeBytes: usedBytesOf(store.use) };
    for await (const part of keysIn(asStep(context, `Shard ${shard}: collecting its keys`, all)))
      if ("parts" in part) yield part;
      else if ("rows" in part && part.database === 0)
        yield { rows: part.rows.filter(({ key }) => wanted[slotOf(key)] === 1) };
  };
  await writeFile(file, encodeInPieces(header, content()), { mode: 0o600 });
  return { file, header, slots, ...(await summarizeSnapshot(keysIn(createReadStream(file)))) };
}

/** Writes the file, reads it back, and resolves with the summary. */
async function writeBackup(
  context: RecoveryContext,
  { folder, timeMs }: RebuildTarget,
  { epoch, index }: { readonly epoch: number; readonly index: number },
  content: SizedChunks,
): Promise<string> {
  const file = join(folder, backupName("kvstore", new Date(timeMs), String(epoch), String(index)));
  await writeFile(file, asStep(context, "Writing the backup file", content), { mode: 0o600, flush: true });
  const nowMs = Date.now();
  let [keys, expired] = [0, 0];
  const written = { chunks: createReadStream(file), sizeBytes: statSync(file).size };
  for await (const part of keysIn(asStep(context, "Checking the backup file", written))) {
    const live = "rows" in part ? part.rows.filter(({ stored }) => !isExpired(stored, timeMs)) : [];
    keys += live.length;
    expired += live.filter(({ stored }) => isExpired(stored, nowMs)).length;
  }
  return describeKeys(keys) + (expired > 0 ? `, of which ${expired.toLocaleString("en-US")} expired since` : "");
}
