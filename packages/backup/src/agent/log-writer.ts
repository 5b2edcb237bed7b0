import type { Branch, Tip } from "../catalogue/types.ts";
import { BackupError } from "../errors.ts";
import {
  catalogueFolder,
  eventsKey,
  HAS_DATA,
  mergedFolder,
  recordKey,
  type Span,
  segmentName,
  spanFolder,
  spanKey,
} from "../format/names.ts";
import { noBytes } from "../format/objects.ts";
import { encodeRecord } from "../format/records.ts";
import { ENTRY_HEADER_BYTES, encodeEntries, encodeSegment } from "../format/segment.ts";
import type { LogBatch } from "../source.ts";
import type { ShardContext } from "./context.ts";
import { encodeSpan, namedTip, type Point, readLogAfter } from "./histories.ts";
import { SegmentMerger } from "./merge.ts";
import { nextSegment, splitByEpoch } from "./segments.ts";

const TARGET_SEGMENT_BYTES = 4 << 20;
const MAX_READS = 16;
const MAX_EVENTS = 100;

/** Extends one branch of a shard's archived log. Calls must not overlap. */
export class LogWriter {
  readonly #context: ShardContext;
  readonly #id: string;
  /** A write that fails may still arrive, so it is repeated with the same bytes before anything else is read. */
  readonly #pending: { readonly key: string; readonly bytes: Uint8Array; readonly branch?: Branch }[] = [];
  readonly #merger: SegmentMerger;
  #branch: Branch;
  #hasLoadedLineage = false;
  #hasMarkedData = false;
  #storedBytes = 0;

  constructor(context: ShardContext, branch: Branch) {
    this.#context = context;
    this.#id = context.runtime.newId();
    this.#merger = new SegmentMerger(context.limits?.segmentsPerMerge);
    this.#branch = branch;
  }

  /** What the destination has confirmed. */
  get branch(): Branch {
    return this.#branch;
  }

  get storedBytes(): number {
    return this.#storedBytes;
  }

  /** Forgets the spans up to this one, which is gone from the destination. It must not be the last. */
  forget(span: Span): void {
    const { spans } = this.#branch;
    this.#branch = { ...this.#branch, spans: spans.slice(spans.indexOf(span) + 1) };
  }

  /** The branch's tip, with its lineage. It may be called at any time. */
  async namedTip(): Promise<Tip> {
    return this.#hasLoadedLineage ? this.#branch.tip : namedTip(this.#context, this.#context.root, this.#branch);
  }

  /** Reads about one segment's worth of entries. */
  async read(): Promise<LogBatch> {
    await this.#storePending();
    if (!this.#hasLoadedLineage) {
      const tip = await this.namedTip();
      [this.#branch, this.#hasLoadedLineage] = [{ ...this.#branch, tip }, true];
    }
    let last = await this.#readAfter(this.#branch.tip);
    const batches = [last];
    for (let sizeBytes = 0; last.completeAtMs === undefined && batches.length < MAX_READS;) {
      const end = last.entries.at(-1);
      for (const { data } of last.entries) sizeBytes += ENTRY_HEADER_BYTES + data.length;
      if (!end || sizeBytes >= TARGET_SEGMENT_BYTES) break;
      // Keep what has been read. The next call meets the error again.
      const { lineage } = last;
      const point = { position: end, untilMs: end.timeMs - 1, lineage };
      last = await this.#readAfter(point).catch(() => ({ entries: [], events: [], lineage }));
      batches.push(last);
    }
    return {
      entries: batches.map(({ entries }) => entries).reduce((all, entries) => all.concat(entries)),
      events: batches.flatMap(({ events }) => events),
      completeAtMs: last.completeAtMs,
      lineage: last.lineage,
      hasWrites: batches.some(({ hasWrites, entries }) => hasWrites ?? entries.some(({ data }) => data.length > 0)),
    };
  }

  /** Stores what `read` has returned last. */
  async append(batch: LogBatch): Promise<void> {
    const { root, shard, recipients, destination, signal } = this.#context;
    if (batch.hasWrites && !this.#hasMarkedData) {
      await destination.put(catalogueFolder(root) + HAS_DATA, noBytes, signal);
      this.#hasMarkedData = true;
    }
    let previous = this.#branch;
    for (const part of splitByEpoch(batch)) {
      const { span, name, branch } = nextSegment(previous, this.#id, part);
      const key = spanFolder(root, span) + segmentName(name);
      const body = encodeEntries(part.entries);
      const bytes = await encodeSegment(key, body, recipients);
      const listedAs = spanKey(root, span);
      if (name.number === 0) this.#pending.push({ key: listedAs, bytes: encodeSpan(listedAs, branch.tip.lineage) });
      if (part.events.length > 0) {
        const events = part.events
          .slice(0, MAX_EVENTS)
          .map((event) => ({ ...event, timeMs: Math.max(Math.floor(event.timeMs), previous.tip.untilMs + 1) }));
        const listKey = eventsKey(root, span, name);
        this.#pending.push({
          key: listKey,
          bytes: encodeRecord(listKey, { shard, timeline: span.timeline, events }),
        });
      }
      this.#pending.push({ key, bytes, branch });
      for (const event of part.events) if (event.isRestore) this.#recordRestore(event.timeMs);
      previous = branch;
      const merged = this.#merger.add(name, body);
      if (!merged) continue;
      const mergedKey = mergedFolder(root, span) + segmentName(merged.name);
      this.#pending.push({ key: mergedKey, bytes: await encodeSegment(mergedKey, merged.body, recipients) });
    }
    await this.#storePending();
  }

  /** Dated before the log's end, or a later fork on old disks would inherit it. */
  #recordRestore(timeMs: number): void {
    const { root, shard, runtime } = this.#context;
    const key = recordKey(root, "restored", { atMs: Math.floor(timeMs) - 1, id: runtime.newId() });
    this.#pending.push({ key, bytes: encodeRecord(key, { reason: "restore", untilMs: 0, shard }) });
  }

  async #readAfter(point: Point): Promise<LogBatch> {
    const [{ shard }, { index }] = [this.#context, point.position];
    const batch = await readLogAfter(this.#context, shard, point);
    if (batch?.entries.every((entry, at) => entry.index === index + 1 + at && Number.isFinite(entry.timeMs)))
      return batch;
    throw new BackupError(
      "damaged",
      `Shard ${shard} sent entries that don't follow entry ${index}. They were not archived.`,
    );
  }

  async #storePending(): Promise<void> {
    for (const { key, bytes, branch } of [...this.#pending]) {
      await this.#context.destination.put(key, bytes, this.#context.signal);
      this.#pending.shift();
      this.#branch = branch ?? this.#branch;
      if (branch) this.#storedBytes += bytes.length;
      this.#context.onUploaded(bytes.length);
    }
  }
}
