/** How much memory clients can make the server use: little before they log in, and never all of it afterwards. */
import { connect } from "node:net";
import { describe, expect, it, vi } from "vitest";
import { Client } from "../src/client/client.ts";
import { DEFAULT_REQUEST_LIMITS } from "../src/resp/limits.ts";
import { RequestParser } from "../src/resp/parser.ts";
import { InputBudget } from "../src/server/input-budget.ts";
import { resp, talk } from "./support/raw.ts";
import { startSolo } from "./support/solo-server.ts";

const passwords = () => ["secret"];
const LOGIN = resp("AUTH", "secret");
const QUIT = resp("QUIT");

describe("before authentication", () => {
  it.each([
    ["more than 10 words", "*11\r\n", "-ERR Protocol error: unauthenticated multibulk length\r\n"],
    ["a million arguments", "*1048576\r\n$0\r\n\r\n", "-ERR Protocol error: unauthenticated multibulk length\r\n"],
    [
      "a word of more than 16,384 bytes",
      "*2\r\n$4\r\nAUTH\r\n$16385\r\n",
      "-ERR Protocol error: unauthenticated bulk length\r\n",
    ],
    [
      "words of 32 KiB together",
      resp("HELLO", "3", "x".repeat(16_384), "x".repeat(16_384)),
      "-ERR Protocol error: too big request\r\n",
    ],
    ["a line of more than 16 KiB", "x".repeat(16_385), "-ERR Protocol error: too big inline request\r\n"],
  ])("%s end the connection", async (_, sent, answer) => {
    await using solo = await startSolo({ passwords });
    expect(await talk(solo.server.port, sent)).toBe(answer);
  });

  it("a login with a 16,000-byte password is accepted, and a large command in the same packet is too", async () => {
    const long = "p".repeat(16_000);
    await using solo = await startSolo({ passwords: () => [long] });
    const hello = resp("HELLO", "2", "AUTH", "default", long, "SETNAME", "me");
    const exists = resp("EXISTS", ...Array(100_000).fill("k"));
    expect(await talk(solo.server.port, Buffer.concat([hello, exists, QUIT]))).toMatch(/role\r\n.*:0\r\n\+OK\r\n$/s);
  });

  it("an unauthenticated connection times out", async () => {
    await using solo = await startSolo({ passwords, loginTimeoutMs: 1 });
    expect(await talk(solo.server.port)).toBe("");
  });

  it("unauthenticated clients are evicted when the connection limit is reached, logged-in ones are not", async () => {
    await using solo = await startSolo({ passwords, maxClients: 1 });
    const { port } = solo.server;
    const stranger = talk(port);
    await expect.poll(() => solo.server.clients).toBe(1);
    const user = connect({ port, host: "127.0.0.1" });
    user.write(LOGIN);
    await new Promise((resolve) => user.once("data", resolve));
    expect(await stranger).toBe("");
    expect(await talk(port, LOGIN)).toBe("-ERR max number of clients reached\r\n");
    user.destroy();
  });
});

describe("after authentication", () => {
  it("a command may have hundreds of thousands of keys", async () => {
    await using solo = await startSolo();
    const keys = Array(300_000).fill("$1\r\nk\r\n").join("");
    const answer = await talk(solo.server.port, resp("SET", "k", "v"), `*300001\r\n$3\r\nDEL\r\n${keys}`, QUIT);
    expect(answer).toBe("+OK\r\n:1\r\n+OK\r\n");
  });

  it("every argument counts toward a client's memory, even an empty one", () => {
    const parser = new RequestParser(DEFAULT_REQUEST_LIMITS);
    parser.push(Buffer.from(`*1001\r\n$3\r\nDEL\r\n${"$0\r\n\r\n".repeat(999)}`));
    expect(parser.next()).toBeUndefined();
    expect(parser.pendingBytes).toBeGreaterThan(999 * 100);
  });

  it("the client that holds the most memory is disconnected when the total is too high", async () => {
    await using solo = await startSolo({ maxInputBytes: 100_000 });
    const { port } = solo.server;
    const open = `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$90000\r\n`;
    const greedy = talk(port, open, "x".repeat(80_000));
    await expect.poll(() => solo.server.stats.bytesIn).toBeGreaterThan(80_000);
    const modest = talk(port, open, "y".repeat(30_000), "y".repeat(60_000), "\r\n", QUIT);
    expect(await greedy).toBe("");
    expect(await modest).toBe("+OK\r\n+OK\r\n");
  });

  it("a client whose requests are answered no longer counts toward the total", async () => {
    await using solo = await startSolo({ maxInputBytes: 15_000 });
    await using idle = await Client.open(solo.target);
    await using other = await Client.open(solo.target);
    await idle.callAll([["SET", "k", "v"], ["PING"], ["ECHO", "x".repeat(10_000)]]);
    await other.callAll([["MULTI"], ["ECHO", "x".repeat(8000)]]);
    expect(await idle.call("EXISTS", "k")).toBe(1);
  });

  it("watched keys count toward the total at once", async () => {
    await using solo = await startSolo({ maxInputBytes: 15_000 });
    await using modest = await Client.open(solo.target);
    await modest.call("WATCH", "k");
    expect(await talk(solo.server.port, resp("WATCH", ...Array.from({ length: 100 }, (_, n) => `k${n}`)))).toBe("");
  });

  it("a transaction that queues too many commands fails with EXECABORT", async () => {
    await using solo = await startSolo();
    const queued = Buffer.concat(Array(65_537).fill(resp("GET", "k")));
    const answer = await talk(solo.server.port, resp("MULTI"), queued, resp("EXEC"), QUIT);
    expect(answer.slice(-90)).toMatch(/-EXECABORT Transaction discarded because of previous errors\.\r\n\+OK\r\n$/);
  });
});

describe("the memory limit for all clients' input", () => {
  const holder = (inputBytes: number) => ({ inputBytes, destroy: vi.fn() });

  it("never disconnects the only client, and stops counting clients that have left", () => {
    const inputBudget = new InputBudget(100);
    const [alone, second] = [holder(1000), holder(1)];
    expect(inputBudget.update(alone)).toBeUndefined();
    inputBudget.forget(alone);
    expect(inputBudget.update(second)).toBeUndefined();
    expect(inputBudget.update(holder(98))).toBeUndefined();
    const third = holder(2);
    expect(inputBudget.update(third)?.inputBytes).toBe(98);
    expect(second.destroy).not.toHaveBeenCalled();
    expect(third.destroy).not.toHaveBeenCalled();
  });
});
