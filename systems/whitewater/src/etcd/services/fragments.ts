/** Splits the events of one answer into parts that are small enough for the client. A single event is never split. */
import type { LazyList } from "../../proto/chunked.ts";
import { STEP_KEYS } from "../../store/steps.ts";

interface SizedEvent {
  readonly kv?: { readonly key?: string; readonly value?: Uint8Array } | undefined;
  readonly prevKv?: { readonly key?: string; readonly value?: Uint8Array } | undefined;
}

/** Most bytes that the numbers, tags and lengths of an event take, besides its keys and values. */
const OVERHEAD_BYTES = 128;

export const sizeOfEvent = ({ kv, prevKv }: SizedEvent): number =>
  [kv, prevKv].reduce((sum, one) => sum + (one?.key?.length ?? 0) + (one?.value?.length ?? 0), OVERHEAD_BYTES);

/** `fragment` says that another part follows. */
export function* fragmentsOf<T extends SizedEvent>(events: LazyList<T>, maxBytes: number) {
  let part: T[] = [];
  let [size, seen] = [0, 0];
  for (const event of events) {
    if (++seen % STEP_KEYS === 0) yield undefined;
    if (event === undefined) continue;
    const more = sizeOfEvent(event);
    if (size + more > maxBytes && part.length > 0) {
      yield { events: part, fragment: true };
      [part, size] = [[], 0];
    }
    part.push(event);
    size += more;
  }
  yield { events: part, fragment: false };
}
