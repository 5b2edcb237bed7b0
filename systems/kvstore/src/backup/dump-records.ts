/**
 * Turns the elements of dumps into records that can be sorted by their key, and those into batches. A string of
 * database 0 becomes the row that the store will have. Any other key becomes the commands that build it:
 *
 *     0x80 + database, or 0xff for a library | (number of words (varint) | (length (varint) | word)*)*
 */
import { allocate, compareBytes, EMPTY, fromLatin1 } from "../buffers.ts";
import { KeyCommands, type Words } from "../rdb/commands.ts";
import { printableName } from "../rdb/format.ts";
import { type DumpLimits, problemOf } from "../rdb/limits.ts";
import type { KeyName, RdbElement } from "../rdb/types.ts";
import { ByteReader, varintSize, writeSized, writeVarint } from "../store/encoding/bytes.ts";
import { storedValue } from "../store/encoding/value.ts";
import type { Row } from "../store/keyspace.ts";
import { type Batch, type BuildCommand, buildCommand } from "./content.ts";
import { isLive } from "./from-redis.ts";
import { MAX_SORTED_BYTES } from "./sort/external-sort.ts";

/** Above the tags of all stored values. */
const COMMANDS_TAG = 0x80;
const LIBRARY_TAG = 0xff;

export interface Conversion {
  readonly limits: DumpLimits;
  /** Keys and fields that have expired by then are left out. */
  readonly timeMs: number;
  /** With several dumps, a key that two of them have must fail the restore, and not have its values merged. */
  readonly mayRepeatKeys: boolean;
}

/** A large key has several records, which must keep their order. Those are not sortable. */
type OnRecord = (record: Row, isSortable: boolean) => void;

export class RecordWriter {
  readonly #options: Conversion;
  readonly #onRecord: OnRecord;
  /** Undefined while a key is left out. */
  #name: KeyName | undefined;
  #builder: KeyCommands | undefined;
  #commands: Words[] = [];
  #sizeBytes = 0;
  #isSplit = false;

  constructor(options: Conversion, onRecord: OnRecord) {
    this.#options = options;
    this.#onRecord = onRecord;
  }

  add(element: RdbElement): void {
    const isUnsupported = problemOf(element, this.#options.limits)?.scope === "key";
    const name = this.#name;
    if (element.kind === "library") {
      this.end();
      this.#onRecord({ key: EMPTY, stored: encode(LIBRARY_TAG, [["FUNCTION", "LOAD", element.code]]) }, false);
    } else if (element.kind === "key") {
      this.end();
      if (!isUnsupported && isLive(element, this.#options.timeMs)) this.#name = element;
    } else if (name && isUnsupported) this.#leaveOut(name);
    else if (name?.database === 0 && element.kind === "string") {
      const stored = storedValue(element.value, name.expiresAt);
      this.#onRecord({ key: name.key, stored }, stored.length <= MAX_SORTED_BYTES);
    } else if (name && element.kind !== "unsupported") this.#append(name, this.#builderOf(name).add(element));
  }

  /** Ends the present key. Call it after the last element. */
  end(): void {
    if (this.#name && this.#builder) this.#append(this.#name, this.#builder.end());
    if (this.#name) this.#emit(this.#name);
    this.#name = undefined;
    this.#builder = undefined;
    this.#isSplit = false;
  }

  /** Its first elements may be in a record by now. */
  #leaveOut({ key }: KeyName): void {
    this.#commands = this.#isSplit ? [["DEL", key]] : [];
    this.#builder = undefined;
    this.end();
  }

  #builderOf(name: KeyName): KeyCommands {
    const { limits, timeMs, mayRepeatKeys } = this.#options;
    if (!this.#builder && mayRepeatKeys) this.#append(name, [["RESTORE-NEW", name.key]]);
    this.#builder ??= new KeyCommands(name, timeMs, limits.maxWordBytes);
    return this.#builder;
  }

  #append(name: KeyName, commands: readonly Words[]): void {
    for (const words of commands) {
      const sizeBytes = encodedBytes(words);
      if (this.#sizeBytes + sizeBytes >= MAX_SORTED_BYTES) {
        this.#isSplit = true;
        this.#emit(name);
      }
      this.#commands.push(words);
      this.#sizeBytes += sizeBytes;
    }
  }

  #emit({ key, database }: KeyName): void {
    this.#sizeBytes = 0;
    if (this.#commands.length > 0)
      this.#onRecord({ key, stored: encode(COMMANDS_TAG + database, this.#commands.splice(0)) }, !this.#isSplit);
  }
}

const encodedBytes = (words: Words): number =>
  words.reduce((sum, { length }) => sum + varintSize(length) + length, varintSize(words.length));

function encode(tag: number, commands: readonly Words[]): Buffer {
  const bytes = allocate(commands.reduce((sum, words) => sum + encodedBytes(words), 1));
  let at = bytes.writeUInt8(tag);
  for (const words of commands) {
    at = writeVarint(bytes, words.length, at);
    for (const word of words) at = writeSized(bytes, typeof word === "string" ? fromLatin1(word) : word, at);
  }
  return bytes;
}

function decode(stored: Buffer, database: number): BuildCommand[] {
  const commands: BuildCommand[] = [];
  for (const reader = new ByteReader(stored, 1); !reader.atEnd;) {
    const words: Buffer[] = [];
    for (let left = reader.varint(); left > 0; left--) words.push(reader.sized());
    commands.push({ database, words });
  }
  return commands;
}

export const isLibrary = ({ stored }: Row): boolean => stored[0] === LIBRARY_TAG;

/** A window ends before it has more bytes than this, unless one record is larger. */
const WINDOW_BYTES = 512 * 1024;
const WORD_BYTES = 16;
/** Commands cost the members more than rows do, and other clients wait for a whole batch. */
const COMMAND_WEIGHT = 2;

/** Gathers a window of records, and makes one batch of its rows and one of its commands. */
export class RecordBatcher {
  readonly ready: Batch[] = [];
  readonly #mayBeRepeated: (row: Row) => boolean;
  #window = newWindow();
  /** Of database 0. */
  #lastKey: Buffer | undefined;

  /** The members check a string for which `mayBeRepeated` is true, and one that follows a record of the same key. */
  constructor(mayBeRepeated: (row: Row) => boolean) {
    this.#mayBeRepeated = mayBeRepeated;
  }

  add(record: Row): void {
    const { key, stored } = record;
    const tag = stored[0] as number;
    if (tag < COMMANDS_TAG) this.#addString(record);
    else if (isLibrary(record)) {
      const commands = decode(stored, 0);
      this.ready.push({ commands, keys: 0, subject: `the library ${printableName(commands[0]?.words[2] ?? EMPTY)}` });
    } else this.#addCommands(record, decode(stored, tag - COMMANDS_TAG));
    if (tag <= COMMANDS_TAG) this.#lastKey = key;
  }

  close(subject?: string): void {
    const { guards, rows, commands, keys } = this.#window;
    if (guards.length > 0) this.ready.push({ commands: guards, keys: 0 });
    if (rows.length > 0) this.ready.push({ rows });
    if (commands.length > 0) this.ready.push({ commands, keys, subject });
    this.#window = newWindow();
  }

  #addString(row: Row): void {
    const isRepeated = this.#lastKey !== undefined && compareBytes(this.#lastKey, row.key) === 0;
    if (isRepeated) this.close();
    this.#makeRoom(row.key.length + row.stored.length + 2 * WORD_BYTES);
    if (isRepeated || this.#mayBeRepeated(row)) this.#window.guards.push(buildCommand(0, "RESTORE-NEW", row.key));
    this.#window.rows.push(row);
  }

  #addCommands({ key, stored }: Row, commands: readonly BuildCommand[]): void {
    const weight = COMMAND_WEIGHT * commands.reduce((sum, { words }) => sum + WORD_BYTES * words.length, stored.length);
    this.#makeRoom(weight);
    this.#window.commands.push(...commands);
    this.#window.keys++;
    if (weight > WINDOW_BYTES) this.close(`the key ${printableName(key)}`);
  }

  #makeRoom(sizeBytes: number): void {
    if (this.#window.sizeBytes + sizeBytes > WINDOW_BYTES) this.close();
    this.#window.sizeBytes += sizeBytes;
  }
}

const newWindow = () => ({
  guards: [] as BuildCommand[],
  rows: [] as Row[],
  commands: [] as BuildCommand[],
  keys: 0,
  sizeBytes: 0,
});
