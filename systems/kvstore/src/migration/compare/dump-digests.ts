/** The digests of redis/digests.ts, from a key's DUMP. For a source that lacks some of their reads, as Redis 6 does. */
import type { RdbElement } from "../../rdb/types.ts";
import { Checksum, framed, UnorderedChecksum } from "../../redis/checksum.ts";
import {
  addPage,
  digestOf,
  type KeyDigest,
  MISSING,
  PAGE_BYTES,
  type ReadOptions,
  scoreIn,
} from "../../redis/digests.ts";
import { ReplyError } from "../../reply.ts";
import { MAX_FIELD_TIME_MS } from "../../store/collections/fields/edits.ts";
import { textOfId } from "../../store/collections/streams/ids.ts";
import type { KeyDump } from "../key-reader.ts";
import { elementsOfKey } from "../keys/copy-key.ts";

type Of<Kind> = RdbElement & { readonly kind: Kind };

const TYPES: Readonly<Record<string, string>> = {
  string: "string",
  item: "list",
  member: "set",
  field: "hash",
  scored: "zset",
  entry: "stream",
  stream: "stream",
};

/** Only what must be sorted is kept in memory: scores, groups and pending entries. */
export function digestOfDump(dump: KeyDump, options: ReadOptions): KeyDigest | ReplyError {
  if (dump.payload === "missing") return MISSING;
  const value = new ValueDigest(options);
  for (const element of elementsOfKey(dump)) {
    if (element.kind === "unsupported" && element.scope === "key") return new ReplyError(`it ${element.reason}`);
    value.add(element);
  }
  return value.end(dump.expiresAt ?? -1);
}

class ValueDigest {
  readonly #options: ReadOptions;
  readonly #sum = new Checksum();
  readonly #unordered = new UnorderedChecksum();
  readonly #scored: [Buffer, number][] = [];
  readonly #groups: (Of<"group"> & { readonly pending: Of<"pending">[] })[] = [];
  #type: string | undefined;
  #entries = 0;
  #fieldExpiry = Number.POSITIVE_INFINITY;

  constructor(options: ReadOptions) {
    this.#options = options;
  }

  add(element: RdbElement): unknown {
    this.#type ??= TYPES[element.kind];
    switch (element.kind) {
      case "string":
        return this.#addString(element.value);
      case "item":
        return this.#sum.update(framed(element.value));
      case "member":
        return this.#unordered.update(framed(element.value));
      case "field":
        return this.#addField(element);
      case "scored":
        return this.#scored.push([element.member, scoreIn(element.score)]);
      case "entry":
        this.#entries++;
        return this.#sum.update(framed([textOfId(element.id), element.fields]));
      case "stream":
        return this.#sum.update(framed([this.#entries, textOfId(element.lastId), element.added]));
      case "group":
        return this.#groups.push({ ...element, pending: [] });
      case "pending":
        return this.#groups.at(-1)?.pending.push(element);
      default:
        return undefined;
    }
  }

  end(expiry: number): KeyDigest {
    const sum = this.#sum;
    sum.update(this.#unordered.text);
    for (const pair of this.#scored.sort((a, b) => a[1] - b[1] || Buffer.compare(a[0], b[0]))) sum.update(framed(pair));
    for (const { name, lastId, pending } of this.#groups.sort((a, b) => Buffer.compare(a.name, b.name))) {
      sum.update(framed(name) + framed(textOfId(lastId)));
      for (const { id, consumer } of pending.sort((a, b) => Number(a.id - b.id)))
        sum.update(framed([textOfId(id), consumer]));
    }
    return this.#type ? digestOf(this.#type, sum, expiry, this.#fieldExpiry, this.#options) : MISSING;
  }

  #addString(value: Buffer): void {
    for (let start = 0; start <= value.length; start += PAGE_BYTES)
      addPage(this.#sum, value.subarray(start, start + PAGE_BYTES), start);
  }

  #addField({ field, value, expiresAt }: Of<"field">): void {
    const dueAt = expiresAt ?? Number.POSITIVE_INFINITY;
    if (dueAt <= (this.#options.expiredBy ?? -1)) return;
    this.#fieldExpiry = Math.min(this.#fieldExpiry, dueAt);
    this.#unordered.update(framed([field, value, Math.min(expiresAt ?? -1, MAX_FIELD_TIME_MS)]));
  }
}
