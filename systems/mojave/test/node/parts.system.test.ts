import { once } from "node:events";
import { createServer } from "node:http";
import { describe, expect, it, onTestFinished } from "vitest";
import { parseBootnodes } from "../../src/node/bootnodes.ts";
import { firstAnswer } from "../../src/node/first-answer.ts";
import { lagOf } from "../../src/node/lag.ts";
import { attemptProof } from "../../src/prover/attempts.ts";
import { ProverPool } from "../../src/prover/provers.ts";

describe("bootnodes", () => {
  it("are parsed from enode URLs or host:port", () => {
    const key = "ab".repeat(64);
    expect(parseBootnodes([`enode://${key}@sequencer-0.sequencer:30305?discport=0,10.0.0.1:1`, "[::1]:30303"])).toEqual(
      [
        { host: "sequencer-0.sequencer", port: 30305 },
        { host: "10.0.0.1", port: 1 },
        { host: "::1", port: 30303 },
      ],
    );
  });

  it.each(["x", "enr:-abc", "host", "host:0", "host:70000", "http://host:1", "a b:1"])("can't be %j", (text) => {
    expect(() => parseBootnodes([text])).toThrow("is not a bootnode");
  });
});

describe("a node counts as in sync", () => {
  const NOW = 1e12;
  const status = { height: 100n, time: NOW - 1000, highest: 100n, silentMs: 0, areSourcesDown: false };

  it.each([
    ["with a new block", {}],
    ["while the next block is on its way", { highest: 101n, time: NOW - 60_000 }],
    ["when the whole chain has halted", { time: 0 }],
    [
      "when all of its upstream peers are down, so that it still serves reads",
      { time: 0, highest: undefined, silentMs: 1e9, areSourcesDown: true },
    ],
    ["if only a standby is left, which lacks the newest block", { highest: 99n, time: 0 }],
    ["if only a sequencer without a disk is left", { highest: 0n, time: 0 }],
    ["while it grows, although a source has an abandoned branch", { hasOtherBranch: true }],
    ["between idle blocks, although a peer has an abandoned branch", { hasOtherBranch: true, time: NOW - 25_000 }],
    ["for a moment without an answer", { highest: undefined, silentMs: 10_000 }],
  ])("%s", (_, change) => {
    expect(lagOf({ ...status, ...change }, NOW)).toBeUndefined();
  });

  it.each([
    ["it has no block yet", { height: 0n }, /no block yet/],
    ["peers have newer blocks", { highest: 102n, time: NOW - 6000 }, /^block 100 is 6 s old, and there are 2 newer/],
    ["it is far behind, whatever clocks say", { highest: 120n, time: NOW + 60_000 }, /20 newer/],
    ["it is ahead of all sources", { highest: 50n, time: NOW - 6000 }, /no source has more than 50 blocks/],
    ["its only valid source is stuck on the same branch", { hasOtherBranch: true, time: 0 }, /another branch/],
    ["it is cut off", { highest: undefined, silentMs: 16_000 }, /no source has a valid answer/],
  ])("but not when %s", (_, change, reason) => {
    expect(lagOf({ ...status, ...change }, NOW)).toMatch(reason);
  });
});

describe("hedged requests", () => {
  const never = new Promise<string>(() => undefined);

  it("use the next attempt's answer when one fails or hangs", async () => {
    const asked: string[] = [];
    const attempt = (name: string, answer: () => Promise<string>) => () => {
      asked.push(name);
      return answer();
    };
    const failing = attempt("failing", () => Promise.reject(new TypeError("no")));
    const good = attempt("good", async () => "yes");
    expect(await firstAnswer([failing, attempt("silent", () => never), good, good], 1)).toBe("yes");
    expect(asked).toEqual(["failing", "silent", "good"]);
  });

  it("reject with the last error when all attempts fail", async () => {
    const fail = (reason: string) => () => Promise.reject(new TypeError(reason));
    await expect(firstAnswer([fail("a"), fail("b")], 1000)).rejects.toThrow("b");
    await expect(firstAnswer([], 1000)).rejects.toThrow("no source to ask");
  });
});

it("the backoff grows for a prover that answers pings but fails proofs", async () => {
  const server = createServer((_, response) => response.end('{"jsonrpc":"2.0","id":1,"result":[]}'));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server[Symbol.asyncDispose]());
  const address = `http://127.0.0.1:${server.address().port}/`;
  const provers = new ProverPool([new URL(address)]);
  for (let i = 0; i < 6; i++)
    await provers
      .use(
        address,
        () => Promise.reject(),
        () => -Infinity,
      )
      .catch(() => {});
  const emptyWitness = Buffer.from("c4c0c0c0c0", "hex");
  const context = { provers, witnesses: { of: async () => emptyWitness }, client: { pollMs: 1 } };
  const start = performance.now();
  await expect(attemptProof(context, { number: 1n }, 1n, new AbortController().signal)).rejects.toThrow("is not valid");
  expect(await provers.next(start + 59_000)).toBeUndefined();
});
