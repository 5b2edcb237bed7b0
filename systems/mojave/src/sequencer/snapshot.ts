/**
 * @format mojave: A sequencer's snapshot
 * A snapshot of a sequencer's whole state, streamed to a sequencer whose disk is empty:
 *
 *     [length (32 bits) | part in RLP]*    ["mojave", version, waiting transactions, CRC], then [name, value, CRC]*
 *     length 0
 *     the chain, as `@coracle/evm` copies it
 *
 * Each CRC-32 covers all transactions and records up to it.
 * @since 0.2.0: the CRCs, which older releases ignore.
 * @since 0.2.0: version 2, once the record `min-version` exists. Older releases refuse such snapshots and backups.
 */

import { crc32 } from "node:zlib";
import { type Bytes, decodeRlp, encodeRlp, type RlpInput, toInteger } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import type { NamedValue } from "../records/records.ts";

const NAME = "mojave";
const VERSION = 1;
/** The same encoding, for a rollup with a version floor. Releases before 0.2.0 refuse it. */
const FLOOR_VERSION = 2;
const PREFIX_BYTES = 4;
/** Records are combined into parts of about this size. */
const PART_BYTES = 256 << 10;
/** Maximum size of a part: the pool's 64 MiB and some overhead. */
const MAX_BYTES = 80 << 20;

export interface Snapshot {
  readonly hasFloor?: boolean | undefined;
  readonly waiting: readonly Bytes[];
  readonly records: Iterable<NamedValue>;
  readonly chain: Iterable<Bytes>;
}

export function* encodeSnapshot({ hasFloor, waiting, records, chain }: Snapshot): Generator<Bytes> {
  const checksum = runningChecksum();
  yield firstPart({ hasFloor, waiting }, checksum);
  yield* recordParts(records, checksum);
  yield new Uint8Array(PREFIX_BYTES);
  yield* chain;
}

/** The same snapshot with more records, and with the chain that `editChain` makes of its own. */
export async function* extendSnapshot(
  chunks: AsyncIterable<Bytes>,
  records: AsyncIterable<readonly NamedValue[]>,
  editChain: (chain: AsyncIterable<Bytes>) => AsyncIterable<Bytes>,
): AsyncGenerator<Bytes> {
  const snapshot = await readSnapshot(chunks);
  const checksum = runningChecksum();
  yield firstPart(snapshot, checksum);
  for (const source of [snapshot.records(), records])
    for await (const batch of source) yield* recordParts(batch, checksum);
  yield new Uint8Array(PREFIX_BYTES);
  yield* editChain(snapshot.chain());
}

const firstPart = ({ hasFloor, waiting }: Pick<Snapshot, "hasFloor" | "waiting">, checksum: Checksum): Bytes =>
  part([Buffer.from(NAME), hasFloor ? FLOOR_VERSION : VERSION, waiting, checksum(waiting)]);

type Checksum = (fields: readonly Bytes[]) => number;

function runningChecksum(): Checksum {
  let crc = 0;
  return (fields) => {
    // zlib may answer an empty buffer with 0, whatever came before.
    for (const field of fields) if (field.length > 0) crc = crc32(field, crc);
    return crc;
  };
}

function* recordParts(records: Iterable<NamedValue>, checksum: Checksum): Generator<Bytes> {
  let rows: RlpInput[] = [];
  let size = 0;
  for (const [name, value] of records) {
    const fields = [Buffer.from(name), value];
    rows.push([...fields, checksum(fields)]);
    size += name.length + value.length;
    if (size < PART_BYTES) continue;
    yield part(rows);
    rows = [];
    size = 0;
  }
  if (rows.length > 0) yield part(rows);
}

function part(content: RlpInput): Bytes {
  const encoded = encodeRlp(content);
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(encoded.length);
  return Buffer.concat([prefix, encoded]);
}

export interface SnapshotReader {
  readonly hasFloor: boolean;
  readonly waiting: readonly Bytes[];
  /** Read the records to the end before reading the chain. */
  records(): AsyncIterable<readonly NamedValue[]>;
  chain(): AsyncIterable<Bytes>;
}

/** Rejects with `invalid` if the data is not a snapshot, or if it has a newer version. */
export async function readSnapshot(chunks: AsyncIterable<Bytes>): Promise<SnapshotReader> {
  const input = new PartReader(chunks);
  const [name, version, waiting, firstCrc] = ((await input.part()) ?? []) as [Bytes, Bytes, readonly Bytes[], Bytes?];
  if (Buffer.from(name ?? []).toString() !== NAME) throw invalidSnapshot("it does not begin like one");
  if (version[0] !== VERSION && version[0] !== FLOOR_VERSION) throw invalidSnapshot("it is of a newer version");
  const checksum = runningChecksum();
  const verify = (fields: readonly Bytes[], crc: Bytes | undefined) => {
    if ((firstCrc || crc) && (!crc || Number(toInteger(crc)) !== checksum(fields)))
      throw new MojaveError("invalid", "This copy of a sequencer's records is damaged: a checksum does not match.");
  };
  verify(waiting, firstCrc);
  return {
    hasFloor: version[0] === FLOOR_VERSION,
    waiting: waiting.map((raw) => Uint8Array.from(raw)),
    async *records() {
      for (let next = await input.part(); next; next = await input.part())
        yield (next as [Bytes, Bytes, Bytes?][]).map(([key, value, crc]) => {
          verify([key, value], crc);
          return [Buffer.from(key).toString(), value] as const;
        });
    },
    chain: () => input.rest(),
  };
}

const invalidSnapshot = (why: string): MojaveError =>
  new MojaveError("invalid", `This is not a snapshot of a sequencer: ${why}.`);

class PartReader {
  readonly #chunks: AsyncIterator<Bytes>;
  #buffered: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterable<Bytes>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** The next part. Undefined after the last one. */
  async part(): Promise<unknown> {
    const length = (await this.#take(PREFIX_BYTES)).readUInt32BE(0);
    if (length > MAX_BYTES) throw invalidSnapshot("the length of a part is impossible");
    return length === 0 ? undefined : decodeRlp(await this.#take(length));
  }

  async *rest(): AsyncGenerator<Bytes> {
    if (this.#buffered.length > 0) yield this.#buffered;
    for (let next = await this.#chunks.next(); !next.done; next = await this.#chunks.next()) yield next.value;
  }

  async #take(length: number): Promise<Buffer> {
    const parts = [this.#buffered];
    let size = this.#buffered.length;
    while (size < length) {
      const { value, done } = await this.#chunks.next();
      if (done) throw invalidSnapshot("it is cut short");
      parts.push(Buffer.from(value.buffer, value.byteOffset, value.length));
      size += value.length;
    }
    const all = parts.length === 1 ? this.#buffered : Buffer.concat(parts);
    this.#buffered = all.subarray(length);
    return all.subarray(0, length);
  }
}
