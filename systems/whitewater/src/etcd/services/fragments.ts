/** Splits a watch response's events into fragments under a size limit. A single event is never split. */
import type { LazyList } from "../../proto/chunked.ts";
import { STEP_KEYS } from "../../store/steps.ts";

interface SizedEvent {
  readonly kv?: { readonly key?: string; readonly value?: Uint8Array } | undefined;
  readonly prevKv?: { readonly key?: string; readonly value?: Uint8Array } | undefined;
}

/** Upper bound on an event's encoded size besides its keys and values. */
const OVERHEAD_BYTES = 128;

export const sizeOfEvent = ({ kv, prevKv }: SizedEvent): number =>
  [kv, prevKv].reduce((sum, pair) => sum + (pair?.key?.length ?? 0) + (pair?.value?.length ?? 0), OVERHEAD_BYTES);

/** `fragment` is true if another part follows. Yields undefined now and then, so that the caller can pause. */
export function* fragmentsOf<T extends SizedEvent>(events: LazyList<T>, maxBytes: number) {
  let part: T[] = [];
  let [size, scanned] = [0, 0];
  for (const event of events) {
    if (++scanned % STEP_KEYS === 0) yield undefined;
    if (event === undefined) continue;
    const eventBytes = sizeOfEvent(event);
    if (size + eventBytes > maxBytes && part.length > 0) {
      yield { events: part, fragment: true };
      [part, size] = [[], 0];
    }
    part.push(event);
    size += eventBytes;
  }
  yield { events: part, fragment: false };
}
