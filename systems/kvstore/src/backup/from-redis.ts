/** Finds and checks RDB dumps of Redis or Valkey, for `kvstore restore`. */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Client } from "../client/client.ts";
import type { TlsTarget } from "../client/tls-target.ts";
import { KvStoreError } from "../errors.ts";
import { elementsInFile, isDump } from "../rdb/files.ts";
import { printableName } from "../rdb/format.ts";
import { type DumpLimits, problemOf } from "../rdb/limits.ts";
import { unsupported } from "../rdb/primitives.ts";
import type { KeyName, RdbElement, Unsupported } from "../rdb/types.ts";
import type { OnBytes } from "../read-counting.ts";
import { DEFAULT_REQUEST_LIMITS } from "../resp/limits.ts";
import { DATABASES } from "../store/databases/directory.ts";
import { findBackup } from "./backup-file.ts";
import { fetchDumps } from "./fetch-dumps.ts";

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
  readonly onBytes?: OnBytes;
  /** Gets all elements, before it is known whether their file is intact. */
  readonly onElements?: (elements: readonly RdbElement[]) => void;
}

export interface CheckedDumps {
  readonly files: readonly string[];
  /** All keys in the files, also expired and skipped ones. */
  readonly keys: number;
  /** What is left out, as lines for people. */
  readonly skipped: readonly string[];
  /** The files that were saved without a checksum. */
  readonly unchecked: readonly string[];
}

const MAX_LISTED_PROBLEMS = 100;

/** Reads the whole dumps. Rejects with `bad-snapshot` if one is damaged, or has unsupported data. */
export async function checkDumps(files: readonly string[], options: CheckOptions = {}): Promise<CheckedDumps> {
  const { maxWordBytes = DEFAULT_REQUEST_LIMITS.maxBulkBytes, databases = DATABASES, now = Date.now() } = options;
  const limits = { maxWordBytes, databases };
  const skipped: string[] = [];
  const unchecked: string[] = [];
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
    const hooks = { onBytes: options.onBytes, onMissingChecksum: () => unchecked.push(file) };
    for await (const elements of elementsInFile(file, hooks)) {
      elements.forEach(checkElement);
      options.onElements?.(elements);
    }
  }
  if (problems > MAX_LISTED_PROBLEMS) skipped.push(`and ${problems - MAX_LISTED_PROBLEMS} more`);
  if (problems > 0 && !options.skipsUnsupported) throw unsupportedError(skipped);
  return { files, keys, skipped, unchecked };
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

export const isLive = ({ expiresAt }: KeyName, now: number): boolean => expiresAt === undefined || expiresAt > now;

const describe = ({ key, database }: KeyName): string =>
  `${printableName(key)}${database ? ` of database ${database}` : ""}`;

const unsupportedError = (lines: readonly string[]): KvStoreError =>
  new KvStoreError(
    "bad-snapshot",
    `Not all of the dump can be kept:\n${lines.map((line) => `  ${line}\n`).join("")}` +
      "Nothing was changed. To restore the rest without these, add --skip-unsupported.",
  );
