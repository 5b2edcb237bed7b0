/** A Valkey to migrate from, and ways to write to it at chosen moments. */
import { pause } from "@coracle/base/async";
import { programIn, until } from "@coracle/testing";
import { vi } from "vitest";
import { Client, type Target } from "../../src/client/client.ts";
import { readMigrationStatus } from "../../src/migration/status.ts";
import { openRedis, parseRedisUrl, type RedisAddress } from "../../src/redis/connection.ts";
import { send, wordsOf } from "./conversation.ts";
import { Following } from "./following.ts";
import { startRedisAt } from "./redis-server.ts";

export const VALKEY = programIn("VALKEY_9", "valkey-server 9");
/** Flags for a server that is set up like a managed one. */
export const MANAGED = ["psync", "sync", "config"].map((name) => `--rename-command ${name} hidden-${name}`).join(" ");
export const PATIENT = { maxPauseMs: 30_000, waitMs: 30_000 };

export async function startSource(flags = "", program = VALKEY) {
  const quick = program === VALKEY ? "--repl-diskless-sync-delay 0 --shutdown-timeout 0 " : "";
  const server = await startRedisAt(program as string, ...wordsOf(quick + flags));
  const run = async (...lines: string[]) => (await send(server.port, ...lines.map(wordsOf))).join("\n");
  const says = (line: string, text: string) => until(async () => (await run(line)).includes(text), text);
  /** Writes until the returned function is called. */
  const repeat = (linesOf: (round: number) => string[]) => {
    const stopping = new AbortController();
    const write = async () => {
      for (let round = 0; !stopping.signal.aborted; await pause(20)) await run(...linesOf(round++));
    };
    const writing = write();
    return () => Promise.all([stopping.abort(), writing]);
  };
  const url = `redis://127.0.0.1:${server.port}`;
  return { ...server, run, says, repeat, url, source: parseRedisUrl(url) };
}

export type Source = Awaited<ReturnType<typeof startSource>>;

export const reachFollowing = (target: Target) =>
  until(async () => (await readMigrationStatus(target)).phase === "following");

export async function follow({ source }: Source, target: Target): Promise<Following> {
  const following = await Following.begin(source, target);
  await following.caughtUp();
  return following;
}

/** Resolves once the first copy is done. A scan has no offset to wait for. */
export async function scan(source: RedisAddress, target: Target): Promise<Following> {
  const following = await Following.begin(source, target);
  await Promise.race([reachFollowing(target), following.ended.then((why) => Promise.reject(why))]);
  return following;
}

/** Resolves with the last acknowledged value, once a write fails. */
export async function countUp({ source }: Source, key: string): Promise<string> {
  await using client = await openRedis(source, 60_000);
  let count = 0;
  while (await client.call("INCR", key).catch(() => false)) count++;
  return `${count}`;
}

/** Runs `hook` before each command that any client sends with `call`. */
export function beforeCalls(hook: (line: string) => unknown): void {
  const { call } = Client.prototype;
  vi.spyOn(Client.prototype, "call").mockImplementation(async function (
    this: Client,
    ...words: (string | Uint8Array)[]
  ) {
    await hook(words.join(" "));
    return call.apply(this, words);
  });
}
