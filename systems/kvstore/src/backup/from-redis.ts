/**
 * `kvstore restore` from RDB dumps of Redis or Valkey. The dumps are read twice: first to find unsupported data before
 * anything is sent, then to send them.
 */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Client } from "../client/client.ts";
import type { TlsTarget } from "../client/tls-target.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import { bytesOf, KeyCommands, type Words } from "../rdb/commands.ts";
import { elementsInFile, isDump } from "../rdb/files.ts";
import { printableName } from "../rdb/format.ts";
import { type DumpLimits, problemOf } from "../rdb/limits.ts";
import { unsupported } from "../rdb/primitives.ts";
import type { KeyName, RdbElement, Unsupported } from "../rdb/types.ts";
import { DEFAULT_REQUEST_LIMITS } from "../resp/limits.ts";
import { DATABASES } from "../store/databases/directory.ts";
import { findBackup } from "./backup-file.ts";
import { fetchDumps } from "./fetch-dumps.ts";
import type { ReplaceOptions } from "./replace.ts";

export interface DumpSource {
  /** A file or a folder. */
  readonly path: string;
  /** Further dumps, such as those of a cluster's other nodes. */
  readonly more?: readonly string[] | undefined;
  /** Which file of the folder, or `latest`. Or the URL of a Redis, whose dumps are first stored in the folder. */
  readonly from: string;
  /** For a `rediss://` URL. */
  readonly fromTls?: TlsTarget | undefined;
}

export const isRedisUrl = (from: string): boolean => /^rediss?:/.test(from);

/** The dumps that the source stands for; undefined if it is a backup of kvstore. */
export async function findDumps({
  path,
  more = [],
  from,
  fromTls,
}: DumpSource): Promise<readonly string[] | undefined> {
  const isUrl = isRedisUrl(from);
  if (isUrl && more.length > 0) throw badConfig("With the address of a Redis, name only the folder for its dumps");
  if (isUrl) return fetchDumps(from, path, fromTls);
  const first = (await dumpInFolder(path, from)) ?? (await findBackup(path, from));
  // For a kvstore backup, ignore the error: `checkBackup` will report it better.
  const unlessBackup = (error: unknown) => (first.endsWith(".kvbackup") ? false : Promise.reject(error));
  if (more.length === 0) return (await isDump(first).catch(unlessBackup)) ? [first] : undefined;
  for (const file of [first, ...more])
    if (!(await isDump(file))) throw badConfig(`${file} is no dump of Redis, and only those can be restored together`);
  return [first, ...more];
}

const badConfig = (why: string): KvStoreError => new KvStoreError("bad-config", `${why}. Nothing was changed.`);

/** The dump or AOF manifest to restore, if `path` is a data folder of Redis, such as its `/data`. */
async function dumpInFolder(path: string, from: string): Promise<string | undefined> {
  if (!(await stat(path).catch(() => undefined))?.isDirectory()) return undefined;
  const names = await readdir(path);
  const dumps = names.filter((name) => /\.rdb(\.gz)?$/.test(name));
  if (dumps.includes(from)) return join(path, from);
  if (from !== "latest" || names.some((name) => name.endsWith(".kvbackup"))) return undefined;
  const manifest = names.find((name) => name.endsWith(".manifest"));
  if (manifest) return join(path, manifest);
  if (dumps.length === 0) return undefined;
  throw badConfig(`${path} has no backup, but dumps of Redis. Name the files that you mean: ${dumps.join(", ")}`);
}

/** The server's maximum argument size. Older versions don't report it. */
export async function fetchMaxWordBytes(client: Client): Promise<number> {
  const [, bytes] = (await client.call("CONFIG", "GET", "proto-max-bulk-len")) as readonly Buffer[];
  return bytes ? Number(String(bytes)) : DEFAULT_REQUEST_LIMITS.maxBulkBytes;
}

export interface CheckOptions extends Partial<DumpLimits> {
  /** Skip unsupported data instead of failing. */
  readonly skipsUnsupported?: boolean | undefined;
  readonly now?: number;
}

export interface CheckedDumps {
  readonly files: readonly string[];
  /** All keys in the files, also expired and skipped ones. */
  readonly keys: number;
  /** What is left out, as lines for people. */
  readonly skipped: readonly string[];
  readonly limits: DumpLimits;
}

const MAX_LISTED_PROBLEMS = 100;

/** Reads the whole dumps. Rejects with `bad-snapshot` if one is damaged, or has unsupported data. */
export async function checkDumps(files: readonly string[], options: CheckOptions = {}): Promise<CheckedDumps> {
  const { maxWordBytes = DEFAULT_REQUEST_LIMITS.maxBulkBytes, databases = DATABASES, now = Date.now() } = options;
  const limits = { maxWordBytes, databases };
  const skipped: string[] = [];
  const libraries = new Map<string, Buffer>();
  let [keys, problems] = [0, 0];
  for (const file of files) {
    /** The current key; undefined if it has expired, or was already reported as skipped. */
    let name: KeyName | undefined;
    const checkElement = (element: RdbElement): void => {
      if (element.kind === "key") [name, keys] = [isLive(element, now) ? element : undefined, keys + 1];
      const { scope, reason } = problemOf(element, limits) ?? conflictOf(element, libraries) ?? {};
      const subject = scope === "dump" ? file : scope && name && `the key ${describe(name)}`;
      if (!subject) return;
      if (++problems <= MAX_LISTED_PROBLEMS)
        skipped.push(`${subject} ${reason}${scope === "extra" ? KEY_IS_RESTORABLE : ""}`);
      if (scope === "key") name = undefined;
    };
    for await (const elements of elementsInFile(file)) elements.forEach(checkElement);
  }
  if (problems > MAX_LISTED_PROBLEMS) skipped.push(`and ${problems - MAX_LISTED_PROBLEMS} more`);
  if (problems > 0 && !options.skipsUnsupported) throw unsupportedError(skipped);
  return { files, keys, skipped, limits };
}

/** Reports a function library that differs between the dumps of a cluster's nodes. Adds each library to `known`. */
function conflictOf(element: RdbElement, known: Map<string, Buffer>): Unsupported | undefined {
  if (element.kind !== "library") return undefined;
  const name = /\bname=(\w+)/i.exec(element.code.toString("latin1"))?.[1] ?? "";
  const isSame = known.get(name)?.equals(element.code) ?? true;
  known.set(name, Buffer.from(element.code));
  return isSame ? undefined : unsupported("dump", `replaces the library ${name} of an earlier dump by other code`);
}

const KEY_IS_RESTORABLE = " (the key itself can be restored)";

const isLive = ({ expiresAt }: KeyName, now: number): boolean => expiresAt === undefined || expiresAt > now;

const describe = ({ key, database }: KeyName): string =>
  `${printableName(key)}${database ? ` of database ${database}` : ""}`;

const unsupportedError = (lines: readonly string[]): KvStoreError =>
  new KvStoreError(
    "bad-snapshot",
    `Not all of the dump can be kept:\n${lines.map((line) => `  ${line}\n`).join("")}` +
      "Nothing was changed. To restore the rest without these, add --skip-unsupported.",
  );

/** Whether a key is to be sent. */
type KeyFilter = (database: number, key: Buffer) => boolean;

/** Sends checked dumps, without expired keys and unsupported data. */
export const sendDumps =
  ({ files, limits }: CheckedDumps, now: () => number, keeps: KeyFilter = () => true): ReplaceOptions["send"] =>
  async (sendPart) => {
    const batches = new CommandBatcher();
    const sendReady = async (): Promise<void> => {
      for (const { words, subject } of batches.takeReady())
        await sendPart("DO", words).catch((error: unknown) => Promise.reject(withSubject(subject, error)));
    };
    for (const [index, file] of files.entries()) {
      const converter = new DumpConverter(batches, { limits, now, keeps, isFirst: index === 0 });
      for await (const elements of elementsInFile(file)) {
        for (const element of elements) converter.add(element);
        await sendReady();
      }
      converter.endKey();
    }
    batches.close();
    await sendReady();
  };

/** Only the server knows what is too large for its memory, and which libraries it can compile. */
const withSubject = (subject: string | undefined, cause: unknown): unknown =>
  subject !== undefined && messageOf(cause).startsWith("ERR")
    ? new KvStoreError("refused", `${messageOf(cause)} (at ${subject})`, { cause })
    : cause;

interface Conversion {
  readonly limits: DumpLimits;
  readonly now: () => number;
  readonly keeps: KeyFilter;
  readonly isFirst: boolean;
}

/** Turns the elements of one dump into commands. */
class DumpConverter {
  readonly #batches: CommandBatcher;
  readonly #options: Conversion;
  /** Undefined while a key is left out. */
  #currentKey: { readonly name: KeyName; readonly commands: KeyCommands } | undefined;

  constructor(batches: CommandBatcher, options: Conversion) {
    this.#batches = batches;
    this.#options = options;
  }

  add(element: RdbElement): void {
    const isUnsupported = problemOf(element, this.#options.limits)?.scope === "key";
    if (element.kind === "library") this.#batches.addLibrary(element.code);
    else if (element.kind === "key") {
      this.endKey();
      if (!isUnsupported) this.#begin(element);
    } else if (this.#currentKey && isUnsupported) {
      // Its first elements may have been sent by now.
      this.#send([["DEL", this.#currentKey.name.key]]);
      this.#currentKey = undefined;
    } else if (this.#currentKey) this.#send(this.#currentKey.commands.add(element));
  }

  endKey(): void {
    if (this.#currentKey) this.#send(this.#currentKey.commands.end());
    this.#currentKey = undefined;
  }

  #begin(name: KeyName): void {
    const { limits, keeps, isFirst } = this.#options;
    const now = this.#options.now();
    if (!isLive(name, now) || !keeps(name.database, name.key)) return;
    this.#currentKey = { name, commands: new KeyCommands(name, now, limits.maxWordBytes) };
    // Fails if an earlier dump has the same key, instead of merging the two values.
    if (!isFirst) this.#send([["RESTORE-NEW", name.key]]);
  }

  #send(commands: readonly Words[]): void {
    for (const words of commands) this.#batches.add(words, this.#currentKey?.name.database);
  }
}

/** A batch ends before it has more bytes than this, unless one command is larger. */
const BATCH_BYTES = 256 * 1024;
const WORD_OVERHEAD_BYTES = 16;

interface CommandBatch {
  readonly words: Words;
  /** The key or library to name in an error, if it has only one command. */
  readonly subject: string | undefined;
}

/** Batches commands for REPLACEMENT DO, each as its word count and its words. A batch begins in database 0. */
class CommandBatcher {
  readonly #ready: CommandBatch[] = [];
  #words: Words[number][] = [];
  #sizeBytes = 0;
  #database = 0;

  add(command: Words, database = 0): void {
    const sizeBytes = bytesOf(command) + WORD_OVERHEAD_BYTES * command.length;
    if (this.#sizeBytes + sizeBytes > BATCH_BYTES) this.close();
    if (database !== this.#database) this.#words.push("2", "SELECT", String(database));
    this.#database = database;
    this.#words.push(String(command.length));
    for (const word of command) this.#words.push(word);
    this.#sizeBytes += sizeBytes;
    if (sizeBytes > BATCH_BYTES) this.close(`the key ${printableName(command[1] as Buffer)}`);
  }

  addLibrary(code: Buffer): void {
    this.close();
    this.add(["FUNCTION", "LOAD", code]);
    this.close(`the library ${printableName(code)}`);
  }

  close(subject?: string): void {
    if (this.#words.length > 0) this.#ready.push({ words: this.#words, subject });
    [this.#words, this.#sizeBytes, this.#database] = [[], 0, 0];
  }

  takeReady(): readonly CommandBatch[] {
    return this.#ready.splice(0);
  }
}
