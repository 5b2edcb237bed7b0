import { until } from "@coracle/testing";
import { expect, it } from "vitest";
import { firstFutureBlock } from "../../src/node/future-blocks.ts";
import { openWholeNode } from "../support/whole-node.ts";

const YEAR_SECONDS = 365 * 86_400;

it("blocks from the future are dropped only if all clocks agree and no peer has them", {
  timeout: 30_000,
}, async () => {
  const [{ chain, call, network }, other] = [await openWholeNode(), await openWholeNode()];
  const now = Math.floor(Date.now() / 1000);
  await call("generatetodescriptor", 3, "raw(51)");
  await call("setmocktime", now + YEAR_SECONDS);
  await call("generatetodescriptor", 8, "raw(51)");
  await call("setmocktime", 0);
  await expect(call("generatetodescriptor", 1, "raw(51)")).rejects.toThrow("time-too-new");
  network.addNode("127.0.0.1", other.network.port);
  await until(() => other.chain.tip.height === 3);

  const [peer] = network.peers();
  expect(firstFutureBlock(chain, now, [peer])?.height).toBe(4);
  expect(firstFutureBlock(chain, now - YEAR_SECONDS, [{ ...peer, bestHeight: 0 }])?.height).toBe(4);
  expect(firstFutureBlock(chain, now, [])).toBeUndefined();
  expect(firstFutureBlock(chain, now, [{ ...peer, bestHeight: 4 }])).toBeUndefined();
  expect(firstFutureBlock(chain, now, [peer, { ...peer, clockSeconds: now + YEAR_SECONDS }])).toBeUndefined();
  await chain.invalidate(chain.at(4).hash);
  await call("generatetodescriptor", 1, "raw(51)");
  await until(() => other.chain.tip.height === 4);
});
