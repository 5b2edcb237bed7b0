/** A streaming parser for the RDB dumps of Redis and Valkey. */

import { EMPTY } from "../buffers.ts";
import { KvStoreError } from "../errors.ts";
import { Views } from "../store/encoding/views.ts";
import { Crc64 } from "./crc64.ts";
import {
  AOF_ADVICE,
  badDump,
  type Dialect,
  dialectOfFile,
  HEADER_BYTES,
  MIN_OPCODE,
  OPCODE,
  printableName,
  versionIn,
} from "./format.ts";
import {
  NO_EVICTION,
  type Parser,
  readByte,
  readKeyMetadata,
  readLength,
  readModuleName,
  readName,
  readTime,
  skipLengths,
  skipModuleData,
  unsupported,
} from "./primitives.ts";
import type { RdbElement, Unsupported } from "./types.ts";
import { readFieldNames, readValue } from "./values.ts";

/** What the opcodes so far have said about the keys that follow. */
interface ParserState {
  database: number;
  expiresAt?: number | undefined;
  metadata?: Unsupported | undefined;
  isNeverEvicted?: boolean;
  readonly onAux: OnAux | undefined;
  readonly templates: Map<number, readonly Buffer[]>;
}

/** Gets the fields that describe the dump, such as `redis-ver`. */
type OnAux = (name: string, value: string) => void;

type Opcodes = Readonly<Record<number, (state: ParserState) => Parser>>;

const SHARED: Opcodes = {
  *[OPCODE.select](state) {
    state.database = yield* readLength();
  },
  *[OPCODE.expiryMs](state) {
    state.expiresAt = yield* readTime();
  },
  *[OPCODE.expiryS](state) {
    state.expiresAt = (yield 4).readInt32LE() * 1000;
  },
  *[OPCODE.frequency]() {
    yield 1;
  },
  [OPCODE.idle]: () => skipLengths(1),
  [OPCODE.resize]: () => skipLengths(2),
  [OPCODE.slotInfo]: () => skipLengths(3),
  *[OPCODE.function2]() {
    yield { kind: "library", code: yield* readName() };
  },
  *[OPCODE.aux]({ onAux }) {
    const [name, value] = [String(yield* readName()), String(yield* readName())];
    onAux?.(name, value);
    if (name === "aof-base" && value === "1")
      yield unsupported("dump", "is the base of an append-only file, and lacks the writes in the files *.incr.aof");
  },
  *[OPCODE.moduleAux]() {
    yield unsupported("dump", `has data of the module type ${yield* readModuleName()}`);
    yield* skipModuleData();
  },
};

const OPCODES: Readonly<Record<Dialect, Opcodes>> = {
  redis: {
    ...SHARED,
    *[OPCODE.keyMetadata](state) {
      state.metadata = yield* readKeyMetadata();
    },
    // biome-ignore lint/correctness/useYield: the opcode has no operand.
    *[OPCODE.noEviction](state) {
      state.isNeverEvicted = true;
    },
    *[OPCODE.hashTemplate]({ templates }) {
      templates.set(yield* readLength(), yield* readFieldNames());
    },
  },
  valkey: {
    ...SHARED,
    [OPCODE.inlineCommand]: () => {
      throw badDump("has commands between its keys, from Valkey's forkless sync. Use a file that SAVE or BGSAVE wrote");
    },
    [OPCODE.slotImport]: () => {
      throw badDump("was saved while its node imported slots, so it has only some of their keys. Save it again");
    },
  },
};

/** Parses a whole dump, and returns its version. A byte that is no opcode is the type of a key's value. */
function* readDump(onAux: OnAux | undefined): Parser<number> {
  const header = yield HEADER_BYTES;
  const version = versionIn(header);
  if (version === undefined) throw badDump("does not begin as one of Redis does");
  const dialect = dialectOfFile(header, version);
  if (!dialect) throw badDump(`is of version ${version}, which neither Redis nor Valkey writes`);
  const state: ParserState = { database: 0, onAux, templates: new Map() };
  for (let code = yield* readByte(); code !== OPCODE.end; code = yield* readByte()) {
    const read = OPCODES[dialect][code];
    if (!read && code >= MIN_OPCODE)
      throw badDump(`has the opcode ${code}, which this program can neither read nor pass over`);
    yield* read ? read(state) : readKey(code, dialect, state);
  }
  return version;
}

function* readKey(code: number, dialect: Dialect, state: ParserState): Parser {
  const { database, expiresAt, metadata, isNeverEvicted, templates } = state;
  [state.expiresAt, state.metadata, state.isNeverEvicted] = [undefined, undefined, false];
  yield { kind: "key", database, key: yield* readName(), expiresAt };
  if (metadata) yield metadata;
  if (isNeverEvicted) yield NO_EVICTION;
  yield* readValue(code, dialect, templates);
}

const FIRST_VERSION_WITH_CHECKSUM = 5;
const CHECKSUM_BYTES = 8;
/** The mark that ends a dump on its way to a replica. `redis-cli --rdb -` leaves it there. */
const END_MARK = /^[0-9a-f]{40}$/;
const MAX_TRAILING_BYTES = 64;
/** Awaiting each element would take longer than reading it. */
const MAX_ELEMENTS = 1024;

/**
 * Yields some elements at a time. Rejects with `bad-snapshot` if the dump is damaged or cut short, which may show only
 * at its end. The message continues "The dump ...". Returns whether it has a checksum.
 */
export async function* elementsOf(
  chunks: AsyncIterable<Uint8Array>,
  onAux?: OnAux,
): AsyncGenerator<readonly RdbElement[], boolean> {
  const reader = new DumpReader(onAux);
  for await (const chunk of chunks) {
    reader.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength));
    for (let elements = reader.read(); elements.length > 0; elements = reader.read()) yield elements;
    if (reader.hasTail) break;
  }
  return reader.end();
}

class DumpReader {
  readonly #parser: Parser<number>;
  readonly #input = new InputBuffer();
  #parserStep: IteratorResult<number | RdbElement, number>;
  #readBytes = 0;
  #lastKey: Buffer | undefined;

  constructor(onAux: OnAux | undefined) {
    this.#parser = readDump(onAux);
    this.#parserStep = this.#parser.next();
  }

  /** Whether more bytes follow the dump's end than `end` needs to reject it, so that reading can stop. */
  get hasTail(): boolean {
    return this.#parserStep.done === true && this.#input.size > CHECKSUM_BYTES + MAX_TRAILING_BYTES;
  }

  push(chunk: Buffer): void {
    this.#input.push(chunk);
  }

  /** Drives the parser (see primitives.ts) with the buffered bytes. Returns no elements if it needs more. */
  read(): readonly RdbElement[] {
    const elements: RdbElement[] = [];
    while (!this.#parserStep.done && elements.length < MAX_ELEMENTS) {
      const request = this.#parserStep.value;
      if (typeof request === "number") {
        const bytes = this.#input.take(request);
        if (!bytes) break;
        this.#readBytes += request;
        this.#resume(bytes);
      } else {
        elements.push(request);
        if (request.kind === "key") this.#lastKey = request.key;
        this.#resume(EMPTY);
      }
    }
    return elements;
  }

  /** Returns whether the dump has a checksum. */
  end(): boolean {
    if (!this.#parserStep.done) throw badDump(`is cut short${this.#where}`);
    const expected = this.#input.checksum();
    const sum = this.#input.take(this.#parserStep.value >= FIRST_VERSION_WITH_CHECKSUM ? CHECKSUM_BYTES : 0);
    if (!sum) throw badDump("is cut short: its checksum is missing");
    // Redis writes zeros if checksums are turned off.
    const hasChecksum = sum.some((byte) => byte !== 0);
    if (hasChecksum && !sum.equals(expected)) throw badDump("is damaged: its checksum does not match");
    const tail = this.#input.take(Math.min(MAX_TRAILING_BYTES, this.#input.size))?.toString("latin1") ?? "";
    if (/^[*#]/.test(tail)) throw badDump(`is an append-only file: commands follow the keys. ${AOF_ADVICE}`);
    if (tail !== "" && !END_MARK.test(tail))
      throw badDump("has more bytes after its end. If it was joined from several dumps, name each of them instead");
    return hasChecksum;
  }

  #resume(bytes: Buffer): void {
    try {
      this.#parserStep = this.#parser.next(bytes);
    } catch (error) {
      throw error instanceof KvStoreError ? badDump(`${error.message}${this.#where}`) : error;
    }
  }

  get #where(): string {
    return this.#lastKey ? ` (at byte ${this.#readBytes}; the last key was ${printableName(this.#lastKey)})` : "";
  }
}

/** Holds the received bytes, and returns them in the sizes that the parser needs. */
class InputBuffer {
  size = 0;
  readonly #crc = new Crc64();
  #current = new Views(EMPTY);
  #offset = 0;
  #later: Buffer[] = [];

  push(chunk: Buffer): void {
    this.#later.push(chunk);
    this.size += chunk.length;
  }

  take(length: number): Buffer | undefined {
    if (length > this.size) return undefined;
    if (this.#offset + length > this.#current.bytes.length) this.#join();
    this.size -= length;
    this.#offset += length;
    return this.#current.of(this.#offset - length, length);
  }

  /** Of all that was taken. */
  checksum(): Buffer {
    this.#join();
    return this.#crc.bytes;
  }

  #join(): void {
    const { bytes } = this.#current;
    this.#crc.add(bytes.subarray(0, this.#offset));
    this.#current = new Views(Buffer.concat([bytes.subarray(this.#offset), ...this.#later]));
    this.#offset = 0;
    this.#later = [];
  }
}
