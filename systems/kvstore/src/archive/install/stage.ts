/** A member's copy of its shard's history. Each step leaves what the next process needs to go on after a kill. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { RemoteHistory, StageContext, StagedCopy } from "@coracle/backup/member";
import { replaceFile } from "@coracle/base/files";
import type { Position } from "@coracle/lease-log";
import { usedBytesOf } from "../../store/lmdb/pages.ts";
import { SizeCounter } from "../../store/memtable/size-counter.ts";
import { isBookkeepingKey } from "../../store/metadata.ts";
import { openStore, type Store } from "../../store/store.ts";
import { PAGES_FILE } from "../content.ts";
import { applyInSlices, detach, receiveBase, scrubAndDigest, WRITE_DELAY_MS } from "../copy-steps.ts";
import type { CopyFacts } from "./review.ts";

/** Has the position of the history's last entry, once the copy has that. */
const END_FILE = "end.json";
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
  const [dir, endFile] = [join(context.dir, options.stateFolder), join(context.dir, END_FILE)];
  const installed = await receiveBase(dir, history);
  const store = await openStore({ dir, writeDelayMs: WRITE_DELAY_MS });
  try {
    const baseVersion = store.version;
    if (!existsSync(endFile)) await replaceFile(endFile, JSON.stringify(await replayRest(store, history)));
    const end = JSON.parse(await readFile(endFile, "utf8")) as Position;
    if (store.applied().index === end.index) detach(store, context.job);
    await store.flush();
    // Pages are scrubbed and digested as they arrive. That holds unless the log has changed them.
    const isAsArrived =
      history.base.files.includes(PAGES_FILE) && store.version === baseVersion && !store.ownership.hasHidden;
    const { digest, keys, expired } = installed && isAsArrived ? installed : await scrubAndDigest(store, context);
    const [position, { record }] = [store.applied(), store.ownership];
    const wouldEvict = await exceeds(store, options.evictionBytes, context.signal);
    const details: CopyFacts = { position, keys, expired, record, isImporting: store.isImporting, wouldEvict };
    return { digest: `${position.epoch}:${position.index}:${digest}`, sizeBytes: usedBytesOf(store.use), details };
  } finally {
    await store.close();
  }
}

async function replayRest(store: Store, history: RemoteHistory): Promise<Position> {
  for await (const entries of history.entries(store.applied().index)) await applyInSlices(store, entries);
  await store.flush();
  return store.applied();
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
