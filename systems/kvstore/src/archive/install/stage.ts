/** A member's copy of its shard's history. Each step leaves what the next process needs to go on after a kill. */
import { existsSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { InstallJob, RemoteHistory, StageContext, StagedCopy } from "@coracle/backup/member";
import { replaceFile } from "@coracle/base/files";
import { dataFileIn } from "@coracle/base/lmdb";
import type { Position } from "@coracle/lease-log";
import { EMPTY } from "../../buffers.ts";
import { ownSlots } from "../../shards/record.ts";
import { isBookkeepingKey, METADATA_EDITS, metadataArguments, metadataNames } from "../../store/metadata.ts";
import { PAGES_FORMAT } from "../../store/page-copy/pieces.ts";
import { usedBytesOf } from "../../store/pages.ts";
import { SizeCounter } from "../../store/size-counter.ts";
import { openStore, type Store } from "../../store/store.ts";
import { baseFileOf, ContentDigest, PAGES_FILE } from "../content.ts";
import { installBase } from "../install-base.ts";
import { applyEntry } from "../replay.ts";
import type { CopyFacts } from "./review.ts";

/** Has the position of the history's last entry, once the copy has that. */
const END_FILE = "end.json";
/** The new log begins this far beyond the archived one, so that no agent takes it for that one's continuation. */
const INDEX_GAP = 1_000_000;
/** A kill costs about this much of the replay. */
const WRITE_DELAY_MS = 10_000;
/** The member's probes are answered in between. */
const SLICE_MS = 20;
const SLICE_ROWS = 2000;

export interface StageOptions {
  /** In the context's folder. */
  readonly stateFolder: string;
  /** The size above which this member evicts keys. */
  readonly evictionBytes: number;
}

export async function stageCopy(
  context: StageContext,
  history: RemoteHistory,
  options: StageOptions,
): Promise<StagedCopy> {
  const { base } = history;
  const [dir, endFile] = [join(context.dir, options.stateFolder), join(context.dir, END_FILE)];
  const file = baseFileOf(base.files);
  await mkdir(dir, { recursive: true });
  const needsBase = base.position.index > 0 && !existsSync(dataFileIn(dir));
  const installed =
    needsBase && (await installBase(dir, { ...base, file, read: (offset) => history.read(file, offset) }));
  const store = await openStore({ dir, writeDelayMs: WRITE_DELAY_MS });
  try {
    const baseVersion = store.version;
    if (!existsSync(endFile)) await replaceFile(endFile, JSON.stringify(await replayRest(store, history)));
    const end = JSON.parse(await readFile(endFile, "utf8")) as Position;
    if (store.applied().index === end.index) detach(store, context.job);
    await store.flush();
    // Pages are scrubbed and digested as they arrive. That holds unless the log has changed them.
    const isAsArrived = file === PAGES_FILE && store.version === baseVersion && !store.ownership.hasHidden;
    const { digest, keys, expired } = installed && isAsArrived ? installed : await scrubAndDigest(context, store);
    const [position, { record }] = [store.applied(), store.ownership];
    const wouldEvict = await exceeds(store, options.evictionBytes, context.signal);
    const details: CopyFacts = { position, keys, expired, record, isImporting: store.isImporting, wouldEvict };
    return { digest: `${position.epoch}:${position.index}:${digest}`, sizeBytes: usedBytesOf(store.use), details };
  } finally {
    await store.close();
  }
}

async function replayRest(store: Store, history: RemoteHistory): Promise<Position> {
  let sliceEnd = 0;
  for await (const entries of history.entries(store.applied().index))
    for (const entry of entries) {
      applyEntry(store, entry);
      if (performance.now() < sliceEnd) continue;
      await nextTurn();
      await store.backpressure?.();
      sliceEnd = performance.now() + SLICE_MS;
    }
  await store.flush();
  return store.applied();
}

/** Makes the data that of the new store, in one transaction. No restore brings CONFIG values, which suit other pods. */
function detach(store: Store, job: InstallJob): void {
  const { space, record } = store.ownership;
  for (const kind of ["config", "configStamps"] as const) {
    const removals = metadataNames(space.parts, kind).map((name) => [name, undefined] as const);
    const args = metadataArguments(kind, Buffer.from(job.id, "hex"), removals).map((arg) => Buffer.from(arg));
    if (removals.length > 0) METADATA_EDITS.note(space, args);
  }
  if (record) store.ownership.write({ ...record, storeId: job.store, incarnation: job.id });
  const { epoch, index } = store.applied();
  store.apply([{ epoch: epoch + 1, index: index + INDEX_GAP, command: EMPTY }]);
}

async function scrubAndDigest({ signal, onChecked }: StageContext, store: Store): Promise<ContentDigest> {
  const { record } = store.ownership;
  const content = new ContentDigest(record?.hasLeftovers ? ownSlots(record) : undefined);
  const { at: position, chunks, sizeBytes = 0 } = await store.snapshot("a digest", PAGES_FORMAT);
  let readBytes = 0;
  for await (const chunk of content.checkPages(position, chunks)) {
    readBytes += chunk.length;
    onChecked(Math.min(1, readBytes / sizeBytes));
    await nextTurn(undefined, { signal });
  }
  return content;
}

/** As `maxmemory` counts, which is less than the pages take. */
async function exceeds(store: Store, maxBytes: number, signal: AbortSignal): Promise<boolean> {
  if (store.use.sizeBytes <= maxBytes) return false;
  const { keys, space } = store.ownership;
  const counters = [new SizeCounter(keys), new SizeCounter(space.parts, isBookkeepingKey)];
  for (const counter of counters)
    for (; !counter.isComplete; await nextTurn(undefined, { signal })) counter.advance(SLICE_ROWS);
  return counters.reduce((sum, { bytes }) => sum + bytes, 0) > maxBytes;
}
