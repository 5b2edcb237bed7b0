/** Splits a long list of key-value pairs into small groups, so that serializing it doesn't block the event loop. */
import type { KeyValue } from "../kv/types.ts";
import type { LazyList } from "../proto/chunked.ts";
import { STEP_KEYS } from "../store/steps.ts";

const GROUP_BYTES = 256 * 1024;

/** Undefined items (filtered out) are skipped but count as work, so a group may be empty. */
export function* grouped<T>(list: LazyList<T>, rowOf: (item: T) => KeyValue): Generator<T[], void, void> {
  let group: T[] = [];
  let [scanned, bytes] = [0, 0];
  for (const item of list) {
    if (item !== undefined) {
      group.push(item);
      bytes += rowOf(item).key.length + rowOf(item).value.length;
    }
    if (++scanned < STEP_KEYS && bytes < GROUP_BYTES) continue;
    yield group;
    [group, scanned, bytes] = [[], 0, 0];
  }
  if (group.length > 0) yield group;
}
