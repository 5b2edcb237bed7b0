/** Cluster clients, users' rights and the router all depend on which arguments of a command are its keys. */
import { readFileSync } from "node:fs";
import { programIn, root } from "@coracle/testing";
import { expect, it } from "vitest";
import * as calls from "./support/bounded-calls.ts";
import { received, send, wordsOf } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { type Frame, flat, framesIn } from "./support/frames.ts";
import { resp, talk } from "./support/raw.ts";
import { redis74, startRedisAt } from "./support/redis-server.ts";

/** Where an argument looks like an option, or a count is wrong. */
const MISLEADING = [
  ...["sort a by store alpha", "sort a get store store b", "sort a store b store c"],
  ...["georadiusbymember a store 1 km", "georadius a 0 0 1 km store store count 1"],
  ...["xread count 1 streams streams b 0 0", "xreadgroup group streams streams streams a >"],
  ...["eval x 0 a", "evalsha x 2 a b c", "fcall_ro f 1 a b", "restore a 0 x", "watch a b", "xinfo groups a"],
  ...[
    "object help",
    "object nosuch a",
    "xgroup create a",
    "zunion 3 a",
    "set a get",
    "set a 1 get",
    "bitfield a get u8 0",
  ],
];

/** Each command is compared with the first of these that has it. */
const SERVERS = [redis74(), programIn("REDIS_8", "redis-server 8.8"), programIn("VALKEY_9", "valkey-server 9")];
const withServers = it.skipIf(SERVERS.includes(undefined));
const solo = sharedSolo();

const askAll = <T>(ask: (port: number) => Promise<T>): Promise<T[]> =>
  Promise.all(
    SERVERS.map(async (path) => {
      await using server = await startRedisAt(path as string);
      return await ask(server.port);
    }),
  );

withServers("COMMAND GETKEYS and GETKEYSANDFLAGS answer as the real servers do", async () => {
  const { REFUSED_READS, WALKING_READS, SMALL_READS, REFUSED_WRITES, SMALL_WRITES } = calls;
  const lines = [REFUSED_READS, WALKING_READS, SMALL_READS, REFUSED_WRITES, SMALL_WRITES, MISLEADING].flat();
  const commands = lines
    .map(wordsOf)
    .filter(([name = ""]) => !OWN_COMMANDS.test(name))
    .flatMap((words) => ["getkeys", "getkeysandflags"].map((word) => ["command", word, ...words]));
  const answers = await askAll((port) => send(port, ...commands));
  const unknown = "-ERR Invalid command specified";
  const expected = commands.map((_, i) => answers.find((replies) => replies[i] !== unknown)?.[i] ?? unknown);
  expect(commands.length).toBeGreaterThan(300);
  expect(received(commands, await send(solo.server.port, ...commands))).toEqual(received(commands, expected));
});

const OWN_COMMANDS = /^(put|read|delete|batchput|readrange)$/;

/** These are about Redis' own workings. */
const UNREPORTED = /^\+(skip_monitor|skip_slowlog|no_async_loading)$/;

/** The guide must name exactly the commands that differ in this way. */
const NOT_IN_SCRIPTS = /^(\w+)\S* has \+noscript$/;

const INTENDED = [
  NOT_IN_SCRIPTS,
  // They show a part of CLUSTER NODES, and users without @admin have always had them.
  /^cluster\|(replicas|slaves) lacks \+@?(admin|dangerous)$/,
];

/** By name, the facts of each command and subcommand, such as `+write`. */
async function factsAt(port: number): Promise<Map<string, string[]>> {
  const [, table] = framesIn(await talk(port, Buffer.concat([resp("hello", "3"), resp("command"), resp("quit")])));
  const entries = (table as Frame).items.flatMap((entry) => [entry, ...(entry.items[9]?.items ?? [])]);
  return new Map(
    entries.map(({ items }) => {
      const listAt = (index: number) => items[index]?.items ?? [];
      const facts = [
        `types ${items.map(({ text }) => text[0]).join("")}`,
        `arity and keys ${[1, 3, 4, 5].map((index) => items[index]?.text)}`,
        ...[2, 6, 7].flatMap(listAt).flatMap(({ text }) => (UNREPORTED.test(text) ? [] : text)),
        // Without the notes, which come first.
        ...listAt(8).map((spec, i) => `key ${i}: ${spec.items.slice(-6).map(flat)}`),
      ];
      return [String(items[0]?.text.split(" ")[1]), facts];
    }),
  );
}

withServers("COMMAND describes every command and subcommand as the real servers do", async () => {
  const [ours, tables] = [await factsAt(solo.server.port), await askAll(factsAt)];
  const differences: string[] = [];
  let compared = 0;
  for (const [name, facts] of ours) {
    const real = tables.find((table) => table.has(name))?.get(name);
    if (!real) continue;
    compared++;
    for (const fact of facts) if (!real.includes(fact)) differences.push(`${name} has ${fact}`);
    for (const fact of real) if (!facts.includes(fact)) differences.push(`${name} lacks ${fact}`);
  }
  expect(compared).toBeGreaterThan(300);
  expect(differences.filter((line) => !INTENDED.some((known) => known.test(line)))).toEqual([]);
  const refused = new Set(differences.flatMap((line) => NOT_IN_SCRIPTS.exec(line)?.[1]?.toUpperCase() ?? []));
  const guide = readFileSync(`${root}/docs/kvstore/compatibility.md`, "utf8");
  expect(/scripts can't call ([^.]+)/.exec(guide)?.[1]?.match(/[A-Z]+/g)).toEqual([...refused].sort());
});
