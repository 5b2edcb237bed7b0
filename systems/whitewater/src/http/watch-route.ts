/** Streams changes as they happen, one JSON object per line, for as long as the client listens. */

import { keyOf, prefixEnd } from "../kv/keys.ts";
import type { Kv, WatchEvent, Watcher } from "../kv/types.ts";
import type { LazyList } from "../proto/chunked.ts";
import { refusals } from "../refusals.ts";
import { nextTurn } from "../store/steps.ts";
import { flag, keyInPath, type RouteRequest, refuseUnknownParameters, wholeNumber } from "./call.ts";
import { keyValueJson } from "./kv-routes.ts";
import { failure, type RouteResponse } from "./response.ts";
import { grouped } from "./row-groups.ts";

/** The back-pressure limit. Beyond it the watch pauses, and later catches up from the store's history. */
const MAX_QUEUED_BATCHES = 8;

export function watchKey(kv: Kv, call: RouteRequest): RouteResponse {
  refuseUnknownParameters(call.query, ["prefix", "revision", "encoding"]);
  const key = keyInPath(call.rest, call.query.get("encoding") === "base64");
  const isPrefix = flag(call.query, "prefix");
  if (key === "" && !isPrefix)
    return failure(400, "bad-request", "The path names no key. All of them: /v1/watch/?prefix");
  const encoding = call.query.get("encoding") === "base64" ? "base64" : "text";
  const { revision } = kv.status();
  const startRevision = wholeNumber(call.query, "revision") || revision + 1;
  const range = { key: key === "" ? keyOf("\0") : key, ...(isPrefix && { rangeEnd: prefixEnd(key) }) };
  kv.checkWatch(range);
  const eventJson = ({ type, kv: keyValue }: WatchEvent): object => ({ type, ...keyValueJson(keyValue, encoding) });
  return {
    status: 200,
    headers: { "content-type": "application/x-ndjson", "x-whitewater-revision": String(revision) },
    stream: watchLines(kv, { ...range, startRevision }, eventJson, call.signal),
  };
}

async function* watchLines(
  kv: Kv,
  options: Parameters<Kv["watch"]>[0],
  eventJson: (event: WatchEvent) => object,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  /** The send queue. Each batch of events is converted to JSON objects lazily, a group at a time. */
  const batches: Iterator<readonly object[], void>[] = [];
  let unpin: (() => void) | undefined;
  let isOver = false;
  let wake = (): void => undefined;
  const finish = (last: object): void => {
    isOver = true;
    batches.push([[last]].values());
    wake();
  };
  const abortSlowReader = (): void => {
    watcher.cancel();
    batches.length = 0;
    finish({ type: "refused", message: refusals["answer-dropped"][1] });
  };
  const push = (events: LazyList<WatchEvent>): boolean => {
    // Queued events keep old revisions in memory, even after a compaction. So register with the store until the queue
    // is empty: if it needs that memory, it ends this watch by `abortSlowReader`.
    unpin ??= kv.pinRevisions(abortSlowReader);
    batches.push(objectsOf(events, eventJson));
    wake();
    return batches.length < MAX_QUEUED_BATCHES;
  };
  const watcher: Watcher = kv.watch(options, {
    events: push,
    manyEvents: push,
    compacted: (revision) => finish({ type: "compacted", revision }),
    refused: ({ message }) => finish({ type: "refused", message }),
  });
  const end = (): void => {
    isOver = true;
    wake();
  };
  signal.addEventListener("abort", end, { once: true });
  try {
    while (!signal.aborted) {
      const next = batches[0]?.next();
      if (next?.done === true) batches.shift();
      else if (next !== undefined) {
        yield Buffer.from(next.value.map((object) => `${JSON.stringify(object)}\n`).join(""));
        await nextTurn();
      } else if (isOver) return;
      else {
        unpin?.();
        unpin = undefined;
        watcher.resume();
        // `resume` may have queued events already.
        if (batches.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      }
    }
  } finally {
    watcher.cancel();
    unpin?.();
    signal.removeEventListener("abort", end);
  }
}

function* objectsOf(
  events: LazyList<WatchEvent>,
  eventJson: (event: WatchEvent) => object,
): Generator<object[], void, void> {
  for (const group of grouped(events, ({ kv }) => kv)) yield group.map(eventJson);
}
