/**
 * `kvstore restore` with data of Redis: from a dump file (RDB), or from a running Redis, which sends its dump as it
 * would to a replica.
 */
import { createReadStream } from "node:fs";
import { mkdir, open, rename, rm } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { KvStoreError, messageOf } from "../errors.ts";
import { commandsFor, type Words } from "../rdb/commands.ts";
import { rdbItems } from "../rdb/reader.ts";
import { DATABASES } from "../store/databases/directory.ts";
import { MAX_KEY_BYTES } from "../store/keyspace.ts";
import { encodeRequest } from "./client.ts";

const MAGIC = "REDIS";
const BATCH_BYTES = 256 * 1024;
const SILENCE_MS = 60_000;

/** Whether the file is a Redis dump. */
export async function isDump(path: string): Promise<boolean> {
  const file = await open(path, "r");
  try {
    const start = Buffer.alloc(MAGIC.length);
    await file.read(start, 0, MAGIC.length, 0);
    return start.toString("latin1") === MAGIC;
  } finally {
    await file.close();
  }
}

export interface CheckedDump {
  readonly file: string;
  readonly keys: number;
}

/** Reads the whole dump before anything is changed. Rejects with `bad-snapshot` and the reason. */
export async function checkDump(file: string): Promise<CheckedDump> {
  let keys = 0;
  for await (const item of rdbItems(createReadStream(file))) {
    if ("library" in item) continue;
    const { database, key } = item;
    if (database >= DATABASES)
      throw refused(`it has keys in database ${database}, but there are only 0 to ${DATABASES - 1} here`);
    if (key.length > MAX_KEY_BYTES)
      throw refused(`it has a key of ${key.length} bytes, but at most ${MAX_KEY_BYTES} are allowed here`);
    keys++;
  }
  return { file, keys };
}

const refused = (why: string): KvStoreError =>
  new KvStoreError("bad-snapshot", `The dump can't be restored: ${why}. Nothing was changed.`);

/** Yields batches of commands that create all keys, except for expired ones. Each begins in database 0. */
export async function* dumpCommands(file: string, now: () => number): AsyncGenerator<readonly Words[]> {
  let [batch, sizeBytes, database]: [Words[], number, number] = [[], 0, 0];
  for await (const found of rdbItems(createReadStream(file))) {
    if ("key" in found && found.expiresAt !== undefined && found.expiresAt <= now()) continue;
    const commands: Iterable<Words> = "key" in found ? commandsFor(found) : [["FUNCTION", "LOAD", found.library]];
    for (const words of commands) {
      if ("key" in found && found.database !== database) {
        database = found.database;
        batch.push(["SELECT", String(database)]);
      }
      batch.push(words);
      sizeBytes += words.reduce((sum, word) => sum + word.length + 16, 0);
      if (sizeBytes < BATCH_BYTES) continue;
      yield batch;
      [batch, sizeBytes, database] = [[], 0, 0];
    }
  }
  if (batch.length > 0) yield batch;
}

/**
 * Fetches the dump of a running Redis into the folder, and resolves with the file's path. `url` is
 * `redis://[user:password@]host[:port]`, or `rediss://` for TLS.
 */
export async function fetchDump(url: string, dir: string, now = new Date()): Promise<string> {
  const { hostname, port, username, password, protocol } = parseUrl(url);
  await mkdir(dir, { recursive: true });
  const file = join(dir, `redis-${now.toISOString().replaceAll(/[-:]|\.\d+/g, "")}.rdb`);
  const to = { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port || 6379) };
  const socket = protocol === "rediss:" ? connectTls({ ...to, servername: to.host }) : connect(to);
  const output = await open(`${file}.partial`, "wx", 0o600);
  try {
    const login = password === "" ? [] : [["AUTH", ...[username, password].filter(Boolean).map(decodeURIComponent)]];
    for (const words of [...login, ["SYNC"]]) socket.write(encodeRequest(words));
    for await (const bytes of dumpIn(socket, login.length)) await output.writeFile(bytes);
    await output.sync();
    await rename(`${file}.partial`, file);
    return file;
  } catch (error) {
    await rm(`${file}.partial`, { force: true });
    if (error instanceof KvStoreError) throw error;
    throw new KvStoreError("connection", `No dump came from the Redis at ${to.host}:${to.port}: ${messageOf(error)}`, {
      cause: error,
    });
  } finally {
    await output.close();
    socket.destroy();
  }
}

function parseUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url && /^rediss?:$/.test(url.protocol) && url.hostname !== "") return url;
  throw new KvStoreError(
    "bad-config",
    `"${text}" is not an address of a Redis. Expected: redis://[user:password@]host[:port]`,
  );
}

const MARK_BYTES = 40;

/**
 * The dump as Redis sends it to replicas, after the replies to `skipped` other commands. It begins either with
 * `$length`, or with `$EOF:mark`, and then ends with that mark.
 */
async function* dumpIn(socket: Socket, skipped: number): AsyncGenerator<Buffer> {
  socket.setTimeout(SILENCE_MS, () =>
    socket.destroy(new KvStoreError("connection", `no data came for ${SILENCE_MS / 1000} s`)),
  );
  let held: Buffer = Buffer.alloc(0);
  let [left, lines]: [number | undefined, number] = [undefined, skipped];
  let mark: Buffer | undefined;
  for await (const chunk of socket) {
    held = Buffer.concat([held, chunk as Buffer]);
    while (left === undefined && !mark) {
      const end = held.indexOf("\n");
      if (end < 0) break;
      const line = held.toString("latin1", 0, end).trim();
      held = held.subarray(end + 1);
      // Redis sends blank lines while it is still writing the dump.
      if (line === "") continue;
      if (line.startsWith("-")) throw new KvStoreError("refused", `It refused: ${line.slice(1)}`);
      if (lines-- > 0) continue;
      if (line.startsWith("$EOF:")) mark = Buffer.from(line.slice(5), "latin1");
      else left = Number(line.slice(1));
    }
    if (mark) {
      const isLast = held.length >= MARK_BYTES && held.subarray(-MARK_BYTES).equals(mark);
      const ready = held.subarray(0, Math.max(0, held.length - MARK_BYTES));
      if (ready.length > 0) yield ready;
      held = held.subarray(ready.length);
      if (isLast) return;
    } else if (left !== undefined) {
      const ready = held.subarray(0, left);
      left -= ready.length;
      held = held.subarray(ready.length);
      if (ready.length > 0) yield ready;
      if (left === 0) return;
    }
  }
  throw new KvStoreError("connection", "the connection ended before the dump did");
}
