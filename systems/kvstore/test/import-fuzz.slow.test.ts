/**
 * Random commands run on a real server. Its replication stream is imported only after all short times to live have
 * passed, and must give the same data. The seed decides the commands; when keys expire is up to the server's clock, so a
 * failure prints the stream.
 *
 * Servers don't propagate everything, such as a second delivery of a pending entry. So a key may also be as on the
 * server's own replica.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { Random } from "@coracle/sim";
import { programIn, testSeed } from "@coracle/testing";
import { expect, it } from "vitest";
import { Client } from "../src/client/client.ts";
import type { ImportCommand } from "../src/migration/import-client.ts";
import { ReplyParser } from "../src/resp/replies.ts";
import { MAX_TIME_MS } from "../src/store/encoding/value.ts";
import { beginImport, ID, plain } from "./support/importing.ts";
import { propagatingCommands, SHORT_LIFE_MS } from "./support/propagating-commands.ts";
import { conversation, type Words } from "./support/random-commands.ts";
import { resp, talk } from "./support/raw.ts";
import { redis74, startRedisAt } from "./support/redis-server.ts";
import { startSolo } from "./support/solo-server.ts";

/** As in redis-fuzz.slow.test.ts. */
const RUNS = Number(process.env.REDIS_FUZZ_RUNS ?? 24);
const SEED = Number(process.env.REDIS_FUZZ_SEED ?? testSeed);
const LENGTH = 80;

const SERVERS = {
  "Redis 7.4": redis74(),
  "Redis 8": programIn("REDIS_8", "redis-server 8"),
  "Valkey 9": programIn("VALKEY_9", "valkey-server 9"),
};
/** With small nodes, `~` trims short streams too. */
const FLAGS = "--enable-debug-command local --repl-diskless-sync no --stream-node-max-entries 2".split(" ");

/** Follows an empty server. `take` resolves with the writes up to the next `PUBLISH end`. */
async function tapStream(port: number) {
  const socket = connect({ port, host: "127.0.0.1" });
  const parser = new ReplyParser();
  socket.write("SYNC\r\n");
  let head: string | undefined = "";
  socket.on("data", (chunk: Buffer) => {
    if (head === undefined) return parser.push(chunk);
    head += chunk.toString("latin1");
    const [line = "", length] = /^\n*\$(\d+)\r\n/.exec(head) ?? [];
    if (!length || head.length < line.length + Number(length)) return;
    parser.push(Buffer.from(head.slice(line.length + Number(length)), "latin1"));
    head = undefined;
  });
  while (head !== undefined) await once(socket, "data");
  let database = 0;
  const take = async (): Promise<ImportCommand[]> => {
    for (const commands: ImportCommand[] = []; ;) {
      const words = plain(parser.next()) as Words | undefined;
      const name = words?.[0]?.toUpperCase() ?? "";
      if (!words) await once(socket, "data");
      else if (name === "PUBLISH" && words[1] === "end") return commands;
      else if (name === "SELECT") database = Number(words[1]);
      else if (!["MULTI", "EXEC", "PING", "REPLCONF"].includes(name)) commands.push({ database, words });
    }
  };
  return { take, [Symbol.dispose]: () => void socket.destroy() };
}

const ask = async <T = string[]>(client: Client, ...words: Words): Promise<T> =>
  plain(await client.call(...words.map((word) => Buffer.from(word, "latin1")))) as T;

/** The named fields of a map in RESP2. */
const fieldsOf = (map: readonly unknown[], ...names: Words) =>
  names.map((name) => map[map.findIndex((item, i) => i % 2 === 0 && item === name) + 1]);

const READERS: Readonly<Record<string, (client: Client, key: string) => Promise<unknown>>> = {
  async string(client, key) {
    const value = await ask<string>(client, "get", key);
    return value.startsWith("HYLL") ? ask(client, "pfcount", key, key) : value;
  },
  list: (client, key) => ask(client, "lrange", key, "0", "-1"),
  set: async (client, key) => (await ask(client, "smembers", key)).sort(),
  zset: async (client, key) =>
    (await ask(client, "zrange", key, "0", "-1", "withscores")).map((word, i) => (i % 2 ? Number(word) || word : word)),
  async hash(client, key) {
    const fields = (await ask(client, "hkeys", key)).sort();
    if (fields.length === 0) return undefined;
    const times = await ask(client, "hpexpiretime", key, "fields", String(fields.length), ...fields);
    return [fields, await ask(client, "hmget", key, ...fields), times];
  },
  async stream(client, key) {
    const info = await ask(client, "xinfo", "stream", key, "full", "count", "0");
    const groups = (fieldsOf(info, "groups")[0] as unknown[][]).map((group) => [
      fieldsOf(group, "name", "last-delivered-id", "entries-read", "pending"),
      (fieldsOf(group, "consumers")[0] as unknown[][]).map((consumer) => fieldsOf(consumer, "name", "pel-count")),
    ]);
    return [fieldsOf(info, "entries", "last-generated-id", "max-deleted-entry-id", "entries-added"), groups];
  },
};

async function contentOf(client: Client): Promise<Map<string, string>> {
  const libraries = await ask<string[][]>(client, "function", "list", "withcode");
  const content = new Map([["libraries", String(libraries.map((one) => fieldsOf(one, "library_code")).sort())]]);
  for (const [, database = ""] of (await ask<string>(client, "info", "keyspace")).matchAll(/^db(\d+)/gm)) {
    await ask(client, "select", database);
    for (const key of await ask(client, "keys", "*")) {
      const type = await ask<string>(client, "type", key);
      const value = await READERS[type]?.(client, key);
      const expiresAt = Math.min(Number(await ask(client, "pexpiretime", key)), MAX_TIME_MS);
      if (value !== undefined) content.set(`${database} ${key}`, JSON.stringify([type, expiresAt, value]));
    }
  }
  return content;
}

/** RESTORE and FUNCTION RESTORE need the server's own payloads. */
async function restoreSome(source: Client, random: Random): Promise<void> {
  await ask(source, "select", "0");
  for (const key of ["a", "x"]) {
    const payload = (await source.call("dump", key)) as Buffer | null;
    if (payload) await source.callEach([["restore", `${key}-copy`, random.pick(["0", "2", "99999999"]), payload]]);
  }
  const libraries = await ask<string>(source, "function", "dump");
  await ask(source, "function", "restore", libraries, random.pick(["flush", "replace"]));
}

for (const [name, path = ""] of Object.entries(SERVERS))
  it.skipIf(!path)(
    `${RUNS} random replication streams of ${name} give its data`,
    { timeout: 60_000 + RUNS * 1000 },
    async () => {
      await using server = await startRedisAt(path, ...FLAGS);
      await using replicaServer = await startRedisAt(path, ...FLAGS, "--replicaof", "127.0.0.1", String(server.port));
      await using solo = await startSolo();
      await using source = await Client.open({ ...solo.target, port: server.port });
      await using replica = await Client.open({ ...solo.target, port: replicaServer.port });
      await using store = await Client.open(solo.target);
      using stream = await tapStream(server.port);
      // A replica that connects late would get the first run in its dump, with all that a stream leaves out.
      await expect.poll(() => ask(replica, "info", "replication")).toContain("master_link_status:up");
      const failures: string[] = [];
      let keys = 0;
      for (let seed = SEED; seed < SEED + RUNS; seed++) {
        const random = new Random(seed);
        for (const client of [source, store]) await client.callAll([["flushall"], ["function", "flush"]]);
        const commands = (seed % 2 === 0 ? conversation : propagatingCommands)(random, LENGTH);
        await talk(server.port, Buffer.concat([...commands, ["discard"], ["quit"]].map((words) => resp(...words))));
        await restoreSome(source, random);
        await ask(source, "debug", "sleep", String((SHORT_LIFE_MS + 2) / 1000));
        await source.callAll([
          ["publish", "end", ""],
          ["wait", "1", "0"],
        ]);
        const written = await stream.take();

        await using copy = await beginImport(solo.target);
        const problems: string[] = [];
        for (const left = [...written]; left.length > 0;)
          await copy.applyAll(left.splice(0, random.pick([1, 5, 50]))).catch((error) => problems.push(String(error)));
        await copy.client.finish(ID);
        const [ours, theirs, replicated] = await Promise.all([contentOf(store), contentOf(source), contentOf(replica)]);
        keys += theirs.size - 1;
        for (const key of new Set([...ours.keys(), ...theirs.keys()]))
          if (ours.get(key) !== theirs.get(key) && ours.get(key) !== replicated.get(key))
            problems.push(
              `${key}\n  here    ${ours.get(key)}\n  source  ${theirs.get(key)}\n  replica ${replicated.get(key)}`,
            );
        const lines = written.map(({ database, words }) => `${database} ${words.join(" ").slice(0, 120)}`);
        if (problems.length > 0)
          failures.push(`seed ${seed}: ${problems[0]}\n  stream ${JSON.stringify(lines.join("; "))}`);
      }
      expect(failures.join("\n")).toBe("");
      expect(keys).toBeGreaterThan(RUNS);
    },
  );
