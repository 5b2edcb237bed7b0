import { expect, it } from "vitest";
import { statusOf } from "../../src/node/status.ts";

const nodeWith = (time: number) => ({
  bft: {
    status: () => ({ height: 47, time, round: 0, step: "propose", maySign: true, peers: [] }),
    chain: { commit: undefined, lastValidators: { members: [], total: 5 } },
  },
  node: { chain: { head: { timestamp: 1_000n } }, pool: { size: { all: 0 } } },
  publicKey: "01",
});

it("a node's status has the age of the last block, even right after a restore", () => {
  expect(statusOf(nodeWith(1_002_000) as never, 1_005_000).blockAge).toBe("3 s");
  expect(statusOf(nodeWith(0) as never, 1_005_000).blockAge).toBe("5 s");
});
