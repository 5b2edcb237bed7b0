import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { LeaseLogError } from "@coracle/lease-log";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Client } from "../src/client/client.ts";
import { soloPerTest } from "./support/fixtures.ts";
import { resp, talk } from "./support/raw.ts";
import { startSolo } from "./support/solo-server.ts";

const solo = soloPerTest();

const send = (...pieces: (string | Uint8Array)[]) => talk(solo.server.port, ...pieces, resp("QUIT"));

describe("the legacy commands over telnet", () => {
  const lines = (...typed: string[]) => talk(solo.server.port, `${typed.join("\r\n")}\r\n`, "QUIT\r\n");

  it("answer in plain lines", async () => {
    expect(
      await lines(
        "PUT greeting hello world",
        "READ greeting",
        "READ nothing",
        "DELETE greeting",
        "DELETE greeting",
        "BATCHPUT a||b||c 1||2||3",
        "READRANGE a b",
        "PUT a",
      ),
    ).toBe(
      "OK\nhello world\nNOT_FOUND\nOK\nNOT_FOUND\nOK\na||1||b||2\nERROR: ERR wrong number of arguments for 'put' command\n+OK\r\n",
    );
  });

  it("escape newlines, tabs and backslashes in values", async () => {
    expect(await lines("put k one\\ntwo\\\\n\\t", "read k")).toBe("OK\none\\ntwo\\\\n\\t\n+OK\r\n");
    expect(solo.store.reader().get(Buffer.from("k"))?.subarray(1).toString()).toBe("one\ntwo\\n\t");
  });

  it("coexist with inline Redis commands, which get RESP replies", async () => {
    expect(await lines('SET k "two words\\x21"', "GET k", "", "PING")).toBe(
      "+OK\r\n$10\r\ntwo words!\r\n+PONG\r\n+OK\r\n",
    );
  });
});

describe("pipelines", () => {
  it("are answered in order, reads seeing the writes before them", async () => {
    const answer = await send(
      Buffer.concat([
        resp("SET", "a", "1"),
        resp("GET", "a"),
        resp("SET", "a", "2"),
        resp("INCR", "a"),
        resp("NOPE"),
        resp("GET", "a"),
        resp("ECHO", "x"),
        resp("DEL", "a", "b"),
      ]),
    );
    expect(answer).toBe(
      "+OK\r\n$1\r\n1\r\n+OK\r\n:3\r\n-ERR unknown command 'NOPE', with args beginning with: \r\n$1\r\n3\r\n$1\r\nx\r\n:1\r\n+OK\r\n",
    );
  });

  it("share log entries", async () => {
    await send(Buffer.concat(Array.from({ length: 500 }, (_, i) => resp("SET", `k${i}`, "v"))));
    expect(solo.store.reader().size).toBe(500);
    expect(solo.log.entries).toBeLessThan(10);
  });

  it("run scripts in order, and let them share log entries", async () => {
    const script = (name: string) => resp("EVAL", "return redis.call('APPEND', KEYS[1], ARGV[1])", "1", "a", name);
    const answer = await send(
      Buffer.concat([...Array.from({ length: 90 }, () => script("x")), resp("CLIENT", "SETNAME", "me"), script("yz")]),
    );
    const lengths = Array.from({ length: 90 }, (_, i) => `:${i + 1}\r\n`).join("");
    expect(answer).toBe(`${lengths}+OK\r\n:92\r\n+OK\r\n`);
    expect(solo.log.entries).toBeLessThan(20);
  });

  it("give each write-heavy script its own log entry", async () => {
    const script = resp("EVAL", "return redis.call('SET', KEYS[1], string.rep('x', 300000))", "1", "a");
    expect(await send(Buffer.concat(Array(10).fill(script)))).toBe("+OK\r\n".repeat(11));
    expect(solo.log.entries).toBe(10);
    const many = resp("EVAL", "for i = 1, 5000 do redis.call('SET', KEYS[1], i) end", "1", "a");
    // On a busy machine, the scripts behind the first would otherwise be refused with BUSY.
    await send(resp("CONFIG", "SET", "busy-reply-threshold", "100000"));
    expect(await send(Buffer.concat(Array(4).fill(many)))).toBe(`${"$-1\r\n".repeat(4)}+OK\r\n`);
    // CONFIG SET has an entry too.
    expect(solo.log.entries).toBe(15);
  });

  it("are answered in full when the client half-closes the connection", async () => {
    const { connect } = await import("node:net");
    const answer = await new Promise<string>((resolve) => {
      let text = "";
      const socket = connect({ port: solo.server.port, host: "127.0.0.1", allowHalfOpen: true }, () =>
        socket.end("SET a 1\r\nGET a\r\n"),
      );
      socket.on("data", (chunk) => {
        text += chunk;
      });
      socket.on("close", () => resolve(text));
    });
    expect(answer).toBe("+OK\r\n$1\r\n1\r\n");
  });
});

describe("broken input", () => {
  it.each([
    ["*1\r\n+PING\r\n", "expected '$', got '+'"],
    ["*x\r\n", "invalid multibulk length"],
    ["*01\r\n", "invalid multibulk length"],
    ["*1\r\n$04\r\nPING\r\n", "invalid bulk length"],
    ["*1\r\n\r\n", "expected '$', got ' '"],
    ["*2000000\r\n", "invalid multibulk length"],
    ["*1\r\n$-5\r\n", "invalid bulk length"],
    ["*1\r\n$99999999999\r\n", "invalid bulk length"],
    ["*1\r\n$999999999\r\n", "invalid bulk length"],
    ["*1\r\n$4\r\nPINGxx", "expected CRLF behind a bulk string"],
    ["*".padEnd(70_000, "1"), "too big mbulk count string"],
    ["a".repeat(70_000), "too big inline request"],
    ['SET a "b\r\n', "unbalanced quotes in request"],
  ])("%j closes the connection with a protocol error, after the earlier replies", async (bytes, reason) => {
    expect(await talk(solo.server.port, resp("PING"), bytes)).toBe(`+PONG\r\n-ERR Protocol error: ${reason}\r\n`);
  });

  it("a client that sends an oversized value before it reads still receives the error", async () => {
    const socket = connect({ port: solo.server.port, host: "127.0.0.1", allowHalfOpen: true }).pause();
    const request = resp("SET", "a", "v".repeat(16_000_000));
    await new Promise((resolve, reject) => socket.once("error", reject).end(request, resolve));
    expect(await text(socket)).toBe("-ERR Protocol error: invalid bulk length\r\n");
  });

  it.each([
    "POST / HTTP/1.1\r\n",
    "PUT /cfg/x HTTP/1.1\r\n",
    "GET / HTTP/1.1\r\nHost: kvstore\r\n",
    "MULTI\r\npost\r\n",
  ])("%j is treated as HTTP, and no command after it is run", async (request) => {
    await talk(solo.server.port, `${request}Content-Length: 9\r\n\r\nSET a 1\r\n`);
    expect(solo.store.reader().get(Buffer.from("a"))).toBeUndefined();
  });

  it.each([
    ["pairs", ["a", "1", "k".repeat(2000), "2"]],
    ["lists", [`a||${"k".repeat(2000)}`, "1||2"]],
  ])("stores nothing of a batch of %s with a key that is too long", async (_, words) => {
    expect(await send(resp("BATCHPUT", ...words), resp("DBSIZE"))).toBe(
      "-ERR key is longer than 1900 bytes\r\n:0\r\n+OK\r\n",
    );
  });

  it("refuses keys that are too long and keeps the connection", async () => {
    expect(await send(resp("SET", "k".repeat(2000), "v"), resp("PING"))).toBe(
      "-ERR key is longer than 1900 bytes\r\n+PONG\r\n+OK\r\n",
    );
  });
});

describe("a client", () => {
  it("is disconnected by CLIENT KILL, and the caller is not", async () => {
    const { connect } = await import("node:net");
    const victim = connect({ port: solo.server.port, host: "127.0.0.1" });
    const ended = new Promise((resolve) => victim.once("close", resolve));
    const id = await new Promise<string>((resolve) => {
      victim.on("data", (text) => resolve(String(text).trim().slice(1)));
      victim.write("CLIENT ID\r\n");
    });
    expect(await send(resp("CLIENT", "KILL", "ID", id), resp("PING"))).toBe(":1\r\n+PONG\r\n+OK\r\n");
    await ended;
  });

  it("gets every numeric field that redis-py parses from CLIENT INFO", async () => {
    const line = await send(resp("CLIENT", "INFO"));
    const numbers = "id age idle db sub psub multi qbuf qbuf-free argv-mem obl oll omem tot-mem".split(" ");
    for (const name of numbers) expect(line).toMatch(new RegExp(`\\b${name}=-?\\d+ `));
  });

  it("that sends CLIENT KILL is disconnected after its reply, if it matches too", async () => {
    expect(await send(resp("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "no"), resp("PING"))).toBe(":1\r\n");
  });
});

describe("a replica", () => {
  beforeEach(() => solo.log.become({ role: "replica", primary: "kvstore-2" }));

  it("redirects writes and reads with MOVED to the primary's DNS name", async () => {
    expect(await send(resp("SET", "a", "1"), resp("GET", "a"), resp("PING"))).toBe(
      "-MOVED 0 kvstore-2.kv.example:5555\r\n-MOVED 0 kvstore-2.kv.example:5555\r\n+PONG\r\n+OK\r\n",
    );
  });

  it("closes the connection after MOVED, so that clients without cluster support reconnect", async () => {
    expect(await talk(solo.server.port, resp("SET", "a", "1"))).toBe("-MOVED 0 kvstore-2.kv.example:5555\r\n");
  });

  it("disconnects a client library instead of replying MOVED, but only shortly after a failover", async () => {
    const words = [resp("CLIENT", "SETINFO", "LIB-NAME", "some-library"), resp("SET", "a", "1"), resp("PING")];
    expect(await talk(solo.server.port, ...words)).toBe("+OK\r\n-MOVED 0 kvstore-2.kv.example:5555\r\n+PONG\r\n");
    await using settling = await startSolo({}, { isSettling: true });
    settling.log.become({ role: "replica", primary: "kvstore-2" });
    expect(await talk(settling.server.port, ...words)).toBe("+OK\r\n");
    expect(await talk(settling.server.port, ...words.slice(1))).toContain("-MOVED 0 ");
  });

  it("replies CLUSTERDOWN when there is no primary", async () => {
    solo.log.become({ primary: undefined });
    expect(await send(resp("SET", "a", "1"))).toMatch(/^-CLUSTERDOWN there is no primary now/);
  });

  it.each([
    ["stale", 1e9, "$-1"],
    ["bounded", 900, "$-1"],
    ["bounded", 1100, "-MOVED 0 kvstore-2.kv.example:5555"],
  ] as const)("configured for %s reads, %d ms behind, answers %s", async (reads, staleMs, answer) => {
    await using other = await startSolo({}, { reads });
    other.log.become({ role: "replica", primary: "kvstore-2", staleMs });
    expect(await talk(other.server.port, resp("GET", "a"), resp("QUIT"))).toBe(`${answer}\r\n+OK\r\n`);
  });
});

describe("writes that fail", () => {
  it.each([
    ["indeterminate", "UNCERTAIN"],
    ["overloaded", "TRYAGAIN"],
    ["blocked", "NOREPLICAS"],
    ["failed", "MISCONF"],
    ["closed", "CLUSTERDOWN"],
  ] as const)("with the log error %s get the reply %s", async (code, word) => {
    solo.log.failWith(new LeaseLogError(code, "why"));
    expect(await send(resp("SET", "a", "1"))).toMatch(new RegExp(`^-${word} `));
  });

  it("on a full disk get MISCONF, while reads and deletes still work", async () => {
    const disk = {
      freeBytes: 1,
      refusal: (freesSpace: boolean) => (freesSpace ? undefined : "The data disk is full."),
    };
    await using full = await startSolo({}, { disk });
    const answer = await talk(
      full.server.port,
      resp("SET", "a", "1"),
      resp("GET", "a"),
      resp("DEL", "a"),
      resp("QUIT"),
    );
    expect(answer).toBe("-MISCONF The data disk is full.\r\n$-1\r\n:0\r\n+OK\r\n");
  });
});

describe("connections", () => {
  it("are limited in number", async () => {
    await using small = await startSolo({ maxClients: 0 });
    expect(await talk(small.server.port)).toBe("-ERR max number of clients reached\r\n");
  });

  it("are closed when the server's role changes", async () => {
    const ended = talk(solo.server.port, resp("PING"));
    await expect.poll(() => solo.server.stats.commands).toBe(1);
    solo.server.retireClients();
    expect(await ended).toBe("+PONG\r\n");
  });

  it("to a deposed primary get no stale reads, even if replicas are allowed to serve them", async () => {
    await using old = await startSolo({}, { reads: "stale" });
    const talked = talk(old.server.port, resp("SET", "a", "1"), resp("BLPOP", "list", "0"), resp("GET", "a"));
    await expect.poll(() => old.server.stats.commands).toBe(2);
    old.log.become({ role: "replica", primary: "solo-1" });
    old.server.retireClients();
    expect((await talked).split("\r\n").at(-2)).toBe("-MOVED 0 solo-1.kv.example:5555");
    expect(await talk(old.server.port, resp("GET", "a"), resp("QUIT"))).toBe("$1\r\n1\r\n+OK\r\n");
  });

  it("need the password when there is one", async () => {
    await using locked = await startSolo({ passwords: () => ["secret"] });
    const answer = await talk(
      locked.server.port,
      resp("GET", "a"),
      resp("AUTH", "wrong"),
      resp("AUTH", "secret"),
      resp("GET", "a"),
      resp("QUIT"),
    );
    expect(answer.split("\r\n").map((line) => line.split(" ")[0])).toEqual([
      "-NOAUTH",
      "-WRONGPASS",
      "+OK",
      "$-1",
      "+OK",
      "",
    ]);
  });
});

describe("transactions", () => {
  it("run their queued commands on EXEC, and reads see the earlier writes", async () => {
    expect(
      await send(
        resp("MULTI"),
        resp("SET", "a", "1"),
        resp("GET", "a"),
        resp("SETNX", "a", "2"),
        resp("PING"),
        resp("EXEC"),
      ),
    ).toBe("+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*4\r\n+OK\r\n$1\r\n1\r\n:0\r\n+PONG\r\n+OK\r\n");
  });

  it("do nothing when a watched key changed", async () => {
    const watch = [
      resp("WATCH", "a"),
      resp("SET", "a", "2"),
      resp("MULTI"),
      resp("SET", "a", "3"),
      resp("EXEC"),
      resp("GET", "a"),
    ];
    expect(await send(...watch)).toBe("+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n*-1\r\n$1\r\n2\r\n+OK\r\n");
  });

  it("fail with EXECABORT if a queued command is invalid", async () => {
    expect(await send(resp("MULTI"), resp("SET", "a"), resp("SET", "a", "1"), resp("EXEC"), resp("GET", "a"))).toMatch(
      /QUEUED\r\n-EXECABORT .*\r\n\$-1\r\n\+OK\r\n$/,
    );
  });
});

describe("replies over the size limit", () => {
  const LARGE = 15 * 1024 * 1024;
  const lengthOf = (reply: unknown) => (reply instanceof Uint8Array ? reply.length : String(reply));
  const TOO_LARGE = /ERR the reply would be larger than 64 MiB/;
  let client: Client;

  beforeEach(async () => {
    client = await Client.open({ host: "127.0.0.1", port: solo.server.port, timeoutMs: 15_000 });
    await client.call("SET", "large", "x".repeat(LARGE));
  });
  afterEach(() => client[Symbol.asyncDispose]());

  it("of one command are refused", async () => {
    await expect(client.call("MGET", ...Array(5).fill("large"))).rejects.toThrow(TOO_LARGE);
    expect(((await client.call("MGET", "large", "none")) as unknown[]).map(lengthOf)).toEqual([LARGE, "null"]);
  });

  it("of a transaction are replaced by errors from the limit on, and its writes still run", async () => {
    const commands = [["MULTI"], ["SET", "a", "1"], ...Array(6).fill(["GET", "large"]), ["INCR", "a"], ["EXEC"]];
    const replies = (await client.callAll(commands)).at(-1) as unknown[];
    expect(replies.slice(1, 6).map(lengthOf)).toEqual(Array(5).fill(LARGE));
    expect(replies[6]).toMatchObject({ message: expect.stringMatching(TOO_LARGE) });
    expect(replies[7]).toBe(2);
  });

  it("are still sent one by one and in order if only a pipeline's total is over the limit", async () => {
    const commands = Array.from({ length: 6 }, (_, i) => (i % 2 === 0 ? ["GET", "large"] : ["ECHO", `${i}`]));
    const replies = await client.callAll([...commands, ["GET", "large"], ["GET", "large"], ["GET", "none"]]);
    expect(replies.map(lengthOf)).toEqual([LARGE, 1, LARGE, 1, LARGE, 1, LARGE, LARGE, "null"]);
  });
});

it("FAILOVER is refused in a transaction with a script, and hands nothing over", async () => {
  const switchover = vi.spyOn(solo.log, "switchover");
  const answer = await send(resp("MULTI"), resp("EVAL", "return 1", "0"), resp("FAILOVER", "TO", "b"), resp("EXEC"));
  expect(answer).toContain("in one transaction with a script");
  expect(switchover).not.toHaveBeenCalled();
});

describe("SNAPSHOT in a transaction", () => {
  it.each([1, 2])("sent %i times, streams one copy after the reply and releases all", async (count) => {
    const backup = vi.spyOn(solo.store, "backup");
    const answer = await send(resp("MULTI"), ...Array(count).fill(resp("SNAPSHOT")), resp("EXEC"));
    expect(answer).toMatch(/\*\d\r\n(\+SNAPSHOT \d+ \d+\r\n)+\$\d+\r\n.+\$0\r\n\r\n\+OK\r\n$/s);
    expect(backup).toHaveBeenCalledTimes(count);
    for (const { value } of backup.mock.results)
      expect(await (await value).chunks[Symbol.asyncIterator]().next()).toMatchObject({ done: true });
  });

  it("is refused beside a script, and takes no copy", async () => {
    const backup = vi.spyOn(solo.store, "backup");
    const answer = await send(resp("MULTI"), resp("EVAL", "return 1", "0"), resp("SNAPSHOT"), resp("EXEC"));
    expect(answer).toMatch(/in one transaction with a script\r\n\+OK\r\n$/);
    expect(backup).not.toHaveBeenCalled();
  });
});
