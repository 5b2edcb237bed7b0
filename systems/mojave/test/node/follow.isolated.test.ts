/** What a follower asks of its source, and keeps, while a block waits for Bitcoin. */
import { setImmediate as turn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { silentLogger } from "@coracle/pod";
import { expect, it, onTestFinished, vi } from "vitest";
import { BlockRejectedError } from "../../src/errors.ts";
import { Follower } from "../../src/node/follow.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");

/** Block 1 has arrived, and waits until `release` is called. */
async function heldFollower() {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const stopping = new AbortController();
  onTestFinished(() => {
    stopping.abort();
    vi.useRealTimers();
  });
  const requests: ((response: object) => void)[] = [];
  const client = { blocks: () => new Promise((resolve) => requests.push(resolve)) };
  const source = { name: "source", client, signal: stopping.signal, height: undefined };
  let [isHeld, finishReading] = [true, () => {}];
  const blocks = {
    next: 1n,
    add() {
      if (isHeld) throw new BlockRejectedError("missing", "Block 1 waits for Bitcoin");
    },
    flush: async () => {},
    investigate: () => new Promise<void>((resolve) => (finishReading = resolve)),
  };
  void new Follower({ blocks: blocks as never, logger: silentLogger }).follow(source as never);
  const answer = async (height: bigint) => {
    await vi.advanceTimersByTimeAsync(1_000);
    const response = { height, blocks: [{}] };
    requests.shift()!(response);
    await turn();
    return new WeakRef(response);
  };
  const release = async () => {
    isHeld = false;
    finishReading();
    for (let turns = 0; turns < 3; turns++) await turn();
  };
  await answer(1n);
  return { source, requests, answer, release };
}

it("while a block waits for Bitcoin, the blocks in responses to height polls are not kept in memory", async () => {
  const { answer } = await heldFollower();
  const first = await answer(2n);
  await answer(3n);
  collectGarbage();
  expect(first.deref()).toBeUndefined();
});

it("the peer's polled height is not reset when a block that waited for Bitcoin is added", async () => {
  const { source, answer, release } = await heldFollower();
  await answer(500n);
  await release();
  expect(source.height).toBe(500n);
});

it("a block that waits briefly for Bitcoin leaves no height poll open, since peers limit concurrent requests", async () => {
  const { requests, release } = await heldFollower();
  await release();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(requests, "only that for the next block").toHaveLength(1);
});
