import { until } from "@coracle/testing";
import { expect, it } from "vitest";
import { emptyMempool, provideTestNodes } from "./support/node.ts";
import { RawPeer } from "./support/raw-peer.ts";

const nodes = provideTestNodes();

it("a peer gets a new feefilter when the mempool's minimum has changed, at most once in five minutes", async () => {
  let [nowMs, minFeeRate] = [0, 50_000];
  const node = await nodes.add([], {
    clock: { now: () => nowMs, wall: () => 1.7e12 + nowMs },
    mempoolOf: async () => ({ ...emptyMempool(), info: () => ({ minFeeRate }) }),
  });
  const peer = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
  const received = (name: string) => peer.received.filter(({ command }) => command === name);
  const filtersAt = async (minute: number, rate: number) => {
    [nowMs, minFeeRate] = [minute * 60_000, rate];
    node.network.tick();
    peer.send({ command: "ping", nonce: BigInt(minute) });
    await until(() => received("pong").at(-1)?.nonce === BigInt(minute), "a pong");
    return received("feefilter").map(({ feeRate }) => feeRate);
  };
  expect(await filtersAt(4, 1000)).toEqual([50_000n]);
  expect(await filtersAt(5, 1000)).toEqual([50_000n, 1000n]);
  expect(await filtersAt(10, 1000)).toEqual([50_000n, 1000n]);
});
