/** Tests the limits that operators can set. */
import { expect, it } from "vitest";
import { openContext } from "../../src/rpc/context.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { callMethod } from "../../src/rpc/methods/methods.ts";
import { openSharedNode } from "../chain/support.ts";

const { backend } = await openSharedNode({
  config: { chainId: 1337, terminalTotalDifficulty: 0 },
  gasLimit: "0x1c9c380",
  difficulty: "0x0",
  alloc: {},
} as never);

const call = (limits, method, params) =>
  callMethod(openContext(backend, resolveLimits(limits)), undefined, method, params);

const addresses = [1, 2, 3].map((byte) => `0x${`0${byte}`.repeat(20)}`);

it("log queries with more addresses than logFilterAddressCap are refused", async () => {
  const query = [{ address: addresses }];
  expect(await call({ logFilterAddressCap: 3 }, "eth_getLogs", query)).toEqual([]);
  for (const method of ["eth_getLogs", "eth_newFilter"])
    await expect(async () => call({ logFilterAddressCap: 2 }, method, query)).rejects.toThrow("max 2, got 3");
});

it("eth_getProof with more keys than proofKeysCap is refused", async () => {
  const keys = [addresses[0], ["0x1", "0x2"], "latest"];
  await expect(async () => call({ proofKeysCap: 1 }, "eth_getProof", keys)).rejects.toThrow("max 1, got 2");
  expect(await call({ proofKeysCap: 0 }, "eth_getProof", keys)).toMatchObject({
    storageProof: [{ key: "0x1" }, { key: "0x2" }],
  });
});

it("eth_simulateV1 can be switched off", async () => {
  const params = [{ blockStateCalls: [] }, "latest"];
  await expect(async () => call({ hasSimulate: false }, "eth_simulateV1", params)).rejects.toMatchObject({
    code: -32601,
  });
});
