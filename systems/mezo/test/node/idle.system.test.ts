import { expect, it } from "vitest";
import { startChain, transfer } from "../comet/chain.ts";

it("with create_empty_blocks = false, each transaction gets a block at once, and there are no others", async () => {
  const chain = await startChain({ node: { timing: { pauseMs: 1, tickMs: 20, idleMs: 2 ** 31 - 1 } } });
  const height = () => chain.bft.status().height;
  await expect.poll(height, { timeout: 30_000 }).toBe(1);
  for (const nonce of [0, 1, 2]) {
    await chain.service.pool.add(transfer(nonce));
    await expect.poll(() => chain.node.pool.size.all, { timeout: 30_000 }).toBe(0);
  }
  await expect.poll(height).toBe(4);
  await chain.stop();
}, 60_000);
