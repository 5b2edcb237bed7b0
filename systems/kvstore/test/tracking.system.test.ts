/** Clients that cache what they read are told when it changes. Also pauses, and answers that are turned off. */
import { once } from "node:events";
import { connect } from "node:net";
import { describe, expect, it } from "vitest";
import { sharedRedis74, sharedSolo } from "./support/fixtures.ts";
import { resp, talk } from "./support/raw.ts";
import { redis74 } from "./support/redis-server.ts";
import { startSolo } from "./support/solo-server.ts";
import { TestConnection } from "./support/test-connection.ts";

const solo = sharedSolo();

/**
 * Commands of two clients: `a` tracks keys, and `b` does other things. `a` without a command only reads what has
 * arrived. Commands with `;` between them are pipelined.
 */
const CONVERSATIONS: Readonly<Record<string, string>> = {
  "keys that were read": `a hello 3 | a client tracking on | b mset x 1 y 2 | a get x | a mget y z | b set x 2 | a | b set x 3 | a
    | b set z 1 | a | a get x | b del x y | a | a hgetall h | b hset h f v | a | a type x | a exists x | b set x 1 | a`,
  "own writes, NOLOOP": `a hello 3 | a client tracking on | a get x | a set x 1 | a | a client tracking on noloop | a get x | a set x 2 | a
    | a get y | b set y 1 | a`,
  "after FLUSHALL": `a hello 3 | a client tracking on | a get x | b flushall | a | b hello 3 | b client tracking on | b flushall async | a`,
  "OPTIN tracking": `a hello 3 | a client tracking on optin | a get x | b set x 1 | a | a client caching yes | a get x | a get y | b set x 2 | b set y 2
    | a | a client caching yes | a ping | a get x | b set x 3 | a`,
  "OPTOUT tracking": `a hello 3 | a client tracking on optout | a get x | b set x 1 | a | a client caching no | a get x | a get y | b set x 2 | b set y 2 | a`,
  "BCAST with prefixes": `a hello 3 | a client tracking on bcast prefix user: prefix item: | b set user:1 x | a | b set other x | a
    | b mset user:2 x item:3 y other z | a | a client tracking off | b set user:1 x | a`,
  "PUBLISH by a subscriber": `a hello 3 | a subscribe c | a publish c 1 | a multi | a publish c 2 | a ping | a exec`,
  "a transaction": `a hello 3 | a client tracking on optin | a client caching yes | a multi | a get x | a get y | a exec | b set x 1 | b set y 1 | a`,
  "keys of scripts": `a hello 3 | a client tracking on | a eval "return redis.call('get', 'z')" 2 x y | b set y 1 | a | b set z 1 | a
    | a eval "return redis.call('set', KEYS[1], 1)" 1 x | b set x 2 | a | a eval_ro "return redis.call('get', KEYS[1])" 1 x | b set x 3 | a`,
  "all reads of a transaction after CACHING": `a hello 3 | a client tracking on optin | a client caching yes; multi; get x; get y; exec; get z
    | b mset x 1 y 1 z 1 | a | a multi; client caching yes; get x; get y; exec; get z | b mset x 2 y 2 z 2 | a`,
  "a transaction that writes": `a hello 3 | a client tracking on | a multi; get x; set y 1; exec | b set x 1 | a | a multi; get x; del x; exec | a`,
  "a transaction that watches": `a hello 3 | a client tracking on | a watch y; multi; get x; exec | b set x 1 | a`,
  "a transaction with a script": `a hello 3 | a client tracking on | a multi; get x; eval "return 1" 0; exec | b set x 1 | a`,
  "pipelined scripts after CACHING": `a hello 3 | a client tracking on optout
    | a client caching no; eval "redis.call('get', 'x')" 0; eval "redis.call('get', 'y')" 0 | b mset x 1 y 1 | a`,
  XREAD: `a hello 3 | a client tracking on | a xread streams s 0 | b xadd s 1 f v | a | a multi; xread streams s 0; exec | b xadd s 2 f v | a
    | a eval "redis.call('xread', 'streams', 's', 0)" 0 | b xadd s 3 f v | a`,
  "in RESP2": `a client tracking on | a get x | b set x 1 | a`,
};

async function run(port: number, script: string): Promise<string[]> {
  using a = await TestConnection.open(port);
  using b = await TestConnection.open(port);
  await b.sendLine("flushall");
  const heard: string[] = [];
  for (const step of script.split("|").map((line) => line.trim())) {
    const [who = "", ...words] = step.split(" ");
    const line = words.join(" ");
    const answers = await (who === "a" ? a : b).sendLine(line === "" ? "echo nothing" : line);
    // The answer to HELLO contains the client's id, which differs.
    if (!line.startsWith("hello")) heard.push(`${step} -> ${answers.join(" ")}`);
  }
  return heard;
}

describe.skipIf(!redis74())("CLIENT TRACKING and CLIENT REPLY behave as in a real Redis:", () => {
  const redis = sharedRedis74();

  it.each(Object.keys(CONVERSATIONS))("%s", async (name) => {
    const script = CONVERSATIONS[name] ?? "";
    expect(await run(solo.server.port, script)).toEqual(await run(redis.port, script));
  });

  it("CLIENT REPLY OFF and SKIP suppress the same replies", async () => {
    const lines = [
      "client reply skip",
      "get a",
      "get b",
      "client reply off",
      "unsubscribe a",
      "nosuch",
      "client reply skip",
      "get c",
    ];
    const commands = ["flushall", ...lines, "client reply on", "get d", "quit"].map((line) => resp(...line.split(" ")));
    const [ours, theirs] = [solo.server.port, redis.port].map((port) => talk(port, Buffer.concat(commands)));
    expect(await ours).toBe(await theirs);
  });

  it("REDIRECT sends invalidations to another client, as long as that is connected", async () => {
    const heard = async (port: number): Promise<string[]> => {
      using reader = await TestConnection.open(port);
      using writer = await TestConnection.open(port);
      const listener = await TestConnection.open(port);
      const [id] = await listener.sendLine("client id");
      const number = (id ?? "").slice(1);
      const output = [await listener.sendLine("subscribe __redis__:invalidate"), await reader.sendLine("hello 3")].map(
        () => "",
      );
      output.push(
        ...(await reader.sendLine(`client tracking on redirect ${number}`)),
        ...(await reader.sendLine("get x")),
      );
      await writer.sendLine("set x 1");
      output.push(...(await listener.sendLine("ping")));
      output.push(...(await reader.sendLine("get x")));
      listener[Symbol.dispose]();
      while ((await writer.sendLine(`client list id ${number}`))[0] !== "$0 ") await new Promise(setImmediate);
      await writer.sendLine("set x 2");
      output.push(...(await reader.sendLine("client trackinginfo")));
      return output.map((answer) => answer.replaceAll(`:${number}`, ":id"));
    };
    expect(await heard(solo.server.port)).toEqual(await heard(redis.port));
  });
});

it("a client that sent QUIT is removed, even if it keeps its side of the connection open", async () => {
  using reader = await TestConnection.open(solo.server.port);
  const listener = connect({ port: solo.server.port, host: "127.0.0.1", allowHalfOpen: true });
  listener.write("client id\r\n");
  const [answer] = (await once(listener, "data")) as [Buffer];
  await reader.sendLine("hello 3");
  const id = String(answer).slice(1).trim();
  await reader.sendLine(`client tracking on redirect ${id}`);
  await reader.sendLine("get x");
  listener.write("quit\r\n");
  await once(listener, "end");
  expect((await reader.sendLine("set x 1")).join(" ")).toContain("tracking-redir-broken");
  await expect.poll(async () => (await reader.sendLine(`client list id ${id}`)).join("")).not.toContain("id=");
  listener.destroy();
});

describe("the keys that CLIENT TRACKING remembers", () => {
  it("are limited by the setting; clients that read the dropped ones get an invalidation", async () => {
    using reader = await TestConnection.open(solo.server.port);
    await reader.sendLine("config set tracking-table-max-keys 2");
    await reader.sendLine("hello 3");
    await reader.sendLine("client tracking on");
    expect((await reader.sendLine("mget a b c")).join(" ")).toContain("invalidate, *1 [$1 a]");
    expect((await reader.sendLine("info stats"))[0]).toContain("tracking_total_keys:2");
    expect((await reader.sendLine("config set tracking-table-max-keys 1")).join(" ")).toContain(
      "invalidate, *1 [$1 b]",
    );
    await reader.sendLine("config set tracking-table-max-keys 1000000");
  });
});

describe("CLIENT PAUSE", () => {
  it("WRITE holds writes until UNPAUSE, but not reads", async () => {
    using client = await TestConnection.open(solo.server.port);
    using other = await TestConnection.open(solo.server.port);
    await client.sendLine("set x old");
    await client.sendLine("client pause 100000 write");
    other.send("set x new");
    other.send("get x");
    using loader = await TestConnection.open(solo.server.port);
    loader.send(`script load "return 'paused'"`);
    expect(await client.sendLine("get x")).toEqual(["$3 old"]);
    await expect.poll(() => client.sendLine("info clients")).toEqual([expect.stringContaining("blocked_clients:2\r")]);
    expect(await client.sendLine("client unpause")).toEqual(["+OK"]);
    expect(await other.sendLine("get x")).toEqual(["+OK", "$3 new", "$3 new"]);
    expect(await loader.sendLine("ping")).toEqual([expect.stringMatching(/^\$40 /), "+PONG"]);
  });

  it("WRITE lets read-only scripts and functions run", async () => {
    using client = await TestConnection.open(solo.server.port);
    using other = await TestConnection.open(solo.server.port);
    await client.sendLine(
      `function load replace "#!lua name=f\nredis.register_function{function_name='f', callback=function() return 8 end, flags={'no-writes'}}"`,
    );
    const [sha] = await client.sendLine(`script load "#!lua flags=no-writes\nreturn 9"`);
    await client.sendLine("client pause 100000 write");
    expect(await client.sendLine(`eval "#!lua flags=no-writes\nreturn 7" 0`)).toEqual([":7"]);
    expect(await client.sendLine("fcall f 0")).toEqual([":8"]);
    expect(await client.sendLine(`evalsha ${sha?.split(" ")[1]} 0`)).toEqual([":9"]);
    expect(await client.sendLine(`eval_ro "return 1" 0`)).toEqual([":1"]);
    other.send(`eval "return 1" 0`);
    await expect.poll(() => client.sendLine("info clients")).toEqual([expect.stringContaining("blocked_clients:1\r")]);
    await client.sendLine("client unpause");
    expect(await other.sendLine("get none")).toEqual([":1", "$-1"]);
  });

  it("ALL ends after its timeout", async () => {
    using client = await TestConnection.open(solo.server.port);
    expect(await client.sendLine("client pause 20")).toEqual(["+OK"]);
    expect(await client.sendLine("client unpause")).toEqual(["+OK"]);
  });

  it("does not keep a client connected when the primary changes", async () => {
    await using server = await startSolo();
    using client = await TestConnection.open(server.server.port);
    await client.sendLine("client pause 100000 write");
    client.send("set x 1");
    server.server.retireClients();
    await client.closed();
  });
});
