import { expect, it } from "vitest";
import { type MempoolOptions, resolve } from "../../src/mempool/options.ts";

it("the mempool's default size shrinks as headers take more memory, but a configured size does not", () => {
  const chain = { headersInMemory: 0 };
  const policyOf = (policy = {}) => resolve({ chain, policy } as MempoolOptions).policy;
  const [fallback, chosen] = [policyOf(), policyOf({ maxSizeBytes: 200e6 })];
  expect(fallback.maxSizeBytes).toBeGreaterThan(100e6);
  chain.headersInMemory = 10e6;
  expect([fallback.maxSizeBytes, chosen.maxSizeBytes]).toEqual([5e6, 200e6]);
});
