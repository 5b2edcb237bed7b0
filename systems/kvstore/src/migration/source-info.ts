/** What a source tells about itself. A managed service may leave out any of it, so each answer has a fallback. */
import { type Client, formatReply } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import { readInfo } from "../redis/connection.ts";
import { keyspaceIn } from "../redis/queries.ts";
import { itemsOf, type Reply, ReplyError } from "../reply.ts";

export type Info = Readonly<Record<string, string>>;

const FORBIDDEN = /^(NOPERM|ERR (?!max ))/;
const MAX_PROBED_DATABASES = 256;
export const PROBE_KEY = "kvstore:probe";

/** Whether the command is disabled or unknown, as opposed to failing for now. */
export const isForbidden = (reply: Reply | undefined): boolean =>
  reply instanceof ReplyError && FORBIDDEN.test(reply.message);

/** For `catch`. */
export const unlessForbidden = (error: unknown): undefined | Promise<never> =>
  error instanceof KvStoreError && FORBIDDEN.test(error.message) ? undefined : Promise.reject(error);

/** Those of the sections that the source has, or the default ones. Redis 6 takes one at a time. */
export async function readSourceInfo(client: Client, ...sections: readonly string[]): Promise<Info> {
  const reading = sections.length > 0 ? sections.map((section) => readInfo(client, section)) : [readInfo(client)];
  return Object.assign({}, ...(await Promise.all(reading.map((each) => each.catch(unlessForbidden)))));
}

/** A server that names no role counts as one, unless it is a Sentinel. */
export const isPrimary = ({ role = "master", redis_mode, server_mode = redis_mode }: Info): boolean =>
  role === "master" && server_mode !== "sentinel";

/** NaN if unknown. */
export const majorVersionIn = (info: Info): number => Number.parseInt(info.redis_version ?? "", 10);

/** By this machine's clock, if the source forbids TIME and INFO. */
export function timeMsIn(time: Reply = null, info: Info = {}): number {
  const [seconds = 0, micros = 0] = itemsOf(time).map((item) => Number(formatReply(item)));
  return seconds * 1000 + micros / 1000 || Number(info.server_time_usec) / 1000 || Date.now();
}

/** Database 0, and all that may have keys. Where INFO lists none, each is tried until SELECT refuses. */
export async function readDatabases(client: Client): Promise<number[]> {
  const found = keyspaceIn(await readSourceInfo(client, "keyspace")).map(({ database }) => database);
  if (found.length > 0) return [...new Set([0, ...found])];
  for (let database = 1; database < MAX_PROBED_DATABASES; database++) {
    const [selected, page = null] = await client.callEach([
      ["SELECT", `${database}`],
      ["SCAN", "0"],
      ["SELECT", "0"],
    ]);
    if (isForbidden(selected)) break;
    if (selected instanceof ReplyError) throw new KvStoreError("refused", selected.message);
    const [cursor = "0", keys = null] = itemsOf(page);
    if (page instanceof ReplyError && !isForbidden(page)) throw new KvStoreError("refused", page.message);
    if (formatReply(cursor) !== "0" || itemsOf(keys).length > 0) found.push(database);
  }
  return [0, ...found];
}
