/** A set of keys, stored as ranges that don't touch each other. */

export interface KeyInterval {
  readonly begin: string;
  /** The first key after the range; undefined if it includes everything from `begin` on. */
  readonly end: string | undefined;
}

/**
 * Converts a range from the form in requests and permissions: `rangeEnd` is empty for one key, and `\0` for everything
 * from `key` on.
 */
export function intervalOf(key: string, rangeEnd: string): KeyInterval {
  if (rangeEnd === "") return { begin: key, end: `${key}\0` };
  return { begin: key, end: rangeEnd === "\0" ? undefined : rangeEnd };
}

export class KeyRangeSet {
  readonly #spans: KeyInterval[] = [];

  constructor(spans: Iterable<KeyInterval>) {
    const sorted = [...spans].filter(hasKeys).sort((a, b) => (a.begin < b.begin ? -1 : 1));
    for (const span of sorted) this.#add(span);
  }

  /** `span` must not begin before the last one. If the two touch or overlap, they are merged. */
  #add(span: KeyInterval): void {
    const last = this.#spans.at(-1);
    if (last === undefined || (last.end !== undefined && last.end < span.begin)) this.#spans.push(span);
    else if (last.end !== undefined && (span.end === undefined || span.end > last.end))
      this.#spans[this.#spans.length - 1] = { begin: last.begin, end: span.end };
  }

  /** Whether the set contains the whole interval. As in etcd, an empty one counts if its first key would. */
  covers({ begin, end }: KeyInterval): boolean {
    const found = this.#lastStartingAtOrBefore(begin);
    if (found === undefined) return false;
    if (found.end === undefined) return true;
    return begin < found.end && end !== undefined && end <= found.end;
  }

  #lastStartingAtOrBefore(begin: string): KeyInterval | undefined {
    let [low, high] = [0, this.#spans.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#spans[middle]!.begin <= begin) low = middle + 1;
      else high = middle;
    }
    return this.#spans[low - 1];
  }
}

/** etcd 3.4 accepts permissions for the empty key, which can't exist, and for ranges that end before they begin. */
const hasKeys = ({ begin, end }: KeyInterval): boolean => begin !== "" && (end === undefined || end > begin);
