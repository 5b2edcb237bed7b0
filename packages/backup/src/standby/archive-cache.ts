/**
 * Lets a standby read a catalogue twice a second. Objects never change, and a span only grows. So a look at the archive
 * costs one listing of the catalogue, and one of the new segments of each span that is being written.
 */
import type { Runtime } from "../agent/runtime.ts";
import type { Destination, StoredObject } from "../destination/types.ts";
import { parseSegmentName } from "../format/names.ts";
import { readWhole } from "../format/objects.ts";
import { MAX_RECORD_BYTES } from "../format/records.ts";
import { collect } from "../prefetch.ts";
import { MINUTE_MS } from "../units.ts";

/** After this, everything is read anew: retention deletes objects, and an operator may put back a damaged one. */
const MAX_AGE_MS = 5 * MINUTE_MS;
/** The span of an agent that has ended stays open for ever. A living one adds a segment every 30 seconds. */
const DORMANT_AFTER_MS = 2 * MINUTE_MS;
const DORMANT_EVERY_MS = 5000;
/** Reading the log lists the span that the catalogue has just listed. */
const FRESH_MS = 200;
const SPAN_FOLDER = /^.*\/log\/[^/]+\//;
const RECORD = /\/catalogue\/[^/]+$/;

interface Listing {
  readonly objects: readonly StoredObject[];
  /** How many segments there are before the first hole. */
  readonly wholeCount: number;
  readonly listedAtMs: number;
  readonly changedAtMs: number;
}

export function cachedArchive(destination: Destination, runtime: Pick<Runtime, "wallMs">): Destination {
  const records = new Map<string, Buffer>();
  const listings = new Map<string, Listing>();
  let clearedAtMs = runtime.wallMs();
  const listSpan = async (folder: string, signal: AbortSignal | undefined): Promise<readonly StoredObject[]> => {
    const nowMs = runtime.wallMs();
    if (Math.abs(nowMs - clearedAtMs) > MAX_AGE_MS) {
      for (const cache of [records, listings]) cache.clear();
      clearedAtMs = nowMs;
    }
    const known = listings.get(folder);
    const isDormant = known && known.listedAtMs - known.changedAtMs > DORMANT_AFTER_MS;
    if (known && Math.abs(nowMs - known.listedAtMs) < (isDormant ? DORMANT_EVERY_MS : FRESH_MS)) return known.objects;
    // A replicated bucket may fill a hole later, so the listing goes on at the first.
    const whole = known?.objects.slice(0, known.wholeCount) ?? [];
    const objects = whole.concat(await collect(destination.list(folder, { after: whole.at(-1)?.key, signal })));
    let wholeCount = whole.length;
    while (parseSegmentName(objects[wholeCount]?.key.slice(folder.length) ?? "")?.number === wholeCount) wholeCount++;
    const changedAtMs = known?.objects.length === objects.length ? known.changedAtMs : nowMs;
    listings.set(folder, { objects, wholeCount, listedAtMs: nowMs, changedAtMs });
    return objects;
  };
  return {
    url: destination.url,
    kind: destination.kind,
    async *get(key, signal) {
      if (!RECORD.test(key)) return yield* destination.get(key, signal);
      const bytes = records.get(key) ?? (await readWhole(key, destination.get(key, signal), MAX_RECORD_BYTES));
      records.set(key, bytes);
      yield bytes;
    },
    async *list(folder, options = {}) {
      const [span] = SPAN_FOLDER.exec(folder) ?? [];
      if (!span || options.after) return yield* destination.list(folder, options);
      for (const object of await listSpan(span, options.signal)) if (object.key.startsWith(folder)) yield object;
    },
    put: (key, content, signal) => destination.put(key, content, signal),
    folders: (folder, signal) => destination.folders(folder, signal),
    delete: (keys, signal) => destination.delete(keys, signal),
    neighbours: async (signal) => (await destination.neighbours?.(signal)) ?? [],
    [Symbol.dispose]: () => undefined,
  };
}
