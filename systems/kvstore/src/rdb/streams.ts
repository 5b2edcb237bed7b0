/** Parses a Redis stream in an RDB dump: its entries, its counters, then its consumer groups. */
import { compareSpan, firstIndex } from "../store/collections/runs.ts";
import { ID_BYTES, type Id, idIn, idOf, msOf, sequenceOf } from "../store/collections/streams/ids.ts";
import { countAt } from "../store/collections/streams/progress.ts";
import type { StreamEntry } from "../store/collections/streams/stream.ts";
import { parseInteger } from "../store/encoding/numbers.ts";
import { damaged } from "./format.ts";
import { listpackItems } from "./packed.ts";
import {
  type Parser,
  readLength,
  readLongLength,
  readName,
  readPacked,
  readTime,
  skipLengths,
  skipString,
  unsupported,
} from "./primitives.ts";
import type { StreamCounters } from "./types.ts";

/** The versions of the encoding are those of Redis 5, 7.0, 7.2, 8.6 and 8.8. Each adds something. */
const [HAS_COUNTERS, HAS_ACTIVE_TIME, HAS_PRODUCERS, HAS_RELEASED] = [2, 3, 4, 5];

const IS_DELETED = 1;
const HAS_SAME_FIELDS = 2;
/** Higher counts are stored as this. */
const MAX_COUNT = 2 ** 48 - 2;
const NO_CONSUMER = Buffer.alloc(0);

export function* readStream(version: number): Parser {
  let [size, oldest, newest] = [0, 0n, 0n];
  for (let nodes = yield* readLength(); nodes > 0; nodes--) {
    const nodeId = yield* readName();
    if (nodeId.length !== ID_BYTES) throw damaged("a node of a stream without an id");
    for (const entry of entriesOf(idIn(nodeId), yield* readPacked(listpackItems))) {
      if (entry.id <= newest) throw damaged("a stream whose ids are out of order");
      [size, oldest, newest] = [size + 1, oldest || entry.id, entry.id];
      yield { kind: "entry", ...entry };
    }
  }
  const counters = yield* readCounters(version);
  yield { kind: "stream", isEmpty: size === 0, ...counters };
  for (let left = yield* readLength(); left > 0; left--) {
    const [name, lastId] = [yield* readName(), yield* readId()];
    // Redis 5 and 6 did not store how many entries a group has read.
    const entriesRead =
      version >= HAS_COUNTERS ? yield* readEntriesRead() : countAt({ size, meta: counters, oldest }, lastId);
    yield { kind: "group", name, lastId, entriesRead };
    yield* readConsumers(name, version);
  }
  if (version >= HAS_PRODUCERS) yield* skipProducers();
}

/**
 * The entries of one node. Their ids are stored as differences from the node's id. An entry omits its field names if
 * they are those of the node's first entry.
 */
function* entriesOf(nodeId: Id, packed: Iterable<Buffer>): Generator<StreamEntry> {
  const items = packed[Symbol.iterator]();
  // The first item is the number of live entries, which is not needed.
  if (items.next().done) return;
  const required = (item: Buffer | undefined): Buffer => {
    if (!item) throw damaged("a node of a stream that ends too early");
    return item;
  };
  const next = (): Buffer => required(items.next().value);
  const nextItems = (count: bigint): Buffer[] => {
    const found: Buffer[] = [];
    while (found.length < count) found.push(next());
    return found;
  };
  const addDelta = (base: bigint): bigint => BigInt.asUintN(64, base + integerIn(next()));
  // The second count, of deleted entries, is not needed either: each entry has a flag.
  next();
  const names = nextItems(integerIn(next()));
  // A zero ends the node's header.
  next();
  for (let flagsItem = items.next(); !flagsItem.done; flagsItem = items.next()) {
    const flags = Number(integerIn(flagsItem.value));
    const id = idOf(addDelta(msOf(nodeId)), addDelta(sequenceOf(nodeId)));
    const fields =
      flags & HAS_SAME_FIELDS ? names.flatMap((name) => [name, next()]) : nextItems(2n * integerIn(next()));
    // The entry's number of items, for reading backwards.
    next();
    if ((flags & IS_DELETED) === 0) yield { id, fields };
  }
}

function integerIn(item: Buffer): bigint {
  const value = parseInteger(item);
  if (value === undefined) throw damaged("a node of a stream with text in the place of a number");
  return value;
}

function* readId(): Parser<Id> {
  return idOf(yield* readLongLength(), yield* readLongLength());
}

function* readCounters(version: number): Parser<StreamCounters> {
  const [length, lastId] = [yield* readLength(), yield* readId()];
  if (version < HAS_COUNTERS) return { lastId, maxDeletedId: 0n, added: Math.min(length, MAX_COUNT) };
  // The id of the first entry, which is known from the entries themselves.
  yield* readId();
  return { lastId, maxDeletedId: yield* readId(), added: Math.min(yield* readLength(), MAX_COUNT) };
}

function* readEntriesRead(): Parser<number | undefined> {
  const count = BigInt.asIntN(64, yield* readLongLength());
  return count < 0n ? undefined : Math.min(Number(count), MAX_COUNT);
}

/** A group lists all its pending entries first. Each consumer then has only the ids of its own. */
function* readConsumers(group: Buffer, version: number): Parser {
  const deliveries = new Deliveries();
  for (let left = yield* readLength(); left > 0; left--)
    deliveries.add(yield ID_BYTES, yield* readTime(), yield* readLength());
  const readOwned = function* (consumer: Buffer, count: number): Parser {
    for (let left = count; left > 0; left--)
      yield { kind: "pending", group, consumer, ...deliveries.of(yield ID_BYTES) };
  };
  for (let left = yield* readLength(); left > 0; left--) {
    const [name, seenAt] = [yield* readName(), Math.max(0, yield* readTime())];
    const activeAt = version >= HAS_ACTIVE_TIME ? Math.max(0, yield* readTime()) : seenAt;
    yield { kind: "consumer", group, name, seenAt, activeAt };
    yield* readOwned(name, yield* readLength());
  }
  // Entries released by XNACK have no owner. They get a nameless consumer, from which others can claim them.
  const released = version >= HAS_RELEASED ? yield* readLength() : 0;
  if (released > 0) yield { kind: "consumer", group, name: NO_CONSUMER, seenAt: 0, activeAt: 0 };
  yield* readOwned(NO_CONSUMER, released);
}

/** An id, the time of the last delivery (48 bits), and the number of deliveries (32 bits). */
const DELIVERY_BYTES = ID_BYTES + 6 + 4;

/** When and how often the pending entries of one group were delivered, in the order of their ids. */
class Deliveries {
  #bytes = Buffer.alloc(16 * DELIVERY_BYTES);
  #count = 0;

  add(id: Buffer, deliveredAt: number, deliveries: number): void {
    const at = this.#count++ * DELIVERY_BYTES;
    if (at === this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * at);
    id.copy(this.#bytes, at);
    this.#bytes.writeUIntBE(Math.max(0, deliveredAt), at + ID_BYTES, 6);
    this.#bytes.writeUInt32BE(Math.min(deliveries, 2 ** 32 - 1), at + ID_BYTES + 6);
  }

  of(id: Buffer): { readonly id: Id; readonly deliveredAt: number; readonly deliveries: number } {
    const compareAt = (index: number): number => compareSpan(this.#bytes, index * DELIVERY_BYTES, ID_BYTES, id);
    const index = firstIndex(this.#count, (middle) => compareAt(middle) >= 0);
    if (index === this.#count || compareAt(index) !== 0) throw damaged("a consumer with an entry that is not pending");
    const at = index * DELIVERY_BYTES + ID_BYTES;
    return { id: idIn(id), deliveredAt: this.#bytes.readUIntBE(at, 6), deliveries: this.#bytes.readUInt32BE(at + 6) };
  }
}

/** Skips the ids that XADD IDMP keeps to recognize an entry that is sent twice. */
function* skipProducers(): Parser {
  yield* skipLengths(2);
  const producers = yield* readLength();
  if (producers > 0) yield unsupported("extra", "has ids of idempotent producers (IDMP)");
  for (let left = producers; left > 0; left--) {
    yield* skipString();
    for (let ids = yield* readLength(); ids > 0; ids--) {
      yield* skipString();
      yield* skipLengths(2);
    }
  }
  yield* skipLengths(2);
}
