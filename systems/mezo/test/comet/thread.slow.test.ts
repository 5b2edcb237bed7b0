import { join } from "node:path";
import { expect, it } from "vitest";
import { serveComet } from "../../src/comet/thread.ts";
import { consensusOf } from "../../src/node/consensus.ts";
import { evmGenesis } from "../../src/node/evm-genesis.ts";
import { genesis, startChain } from "./chain.ts";

it("an RPC thread that dies is restarted on the same port, and blocks continue meanwhile", async () => {
  const chain = await startChain();
  const consensus = consensusOf(chain);
  const reasons = [];
  let isBroken = false;
  const status = async () => {
    // The thread can't go on without this answer.
    if (isBroken) throw new TypeError("broken on purpose");
    return consensus.status();
  };
  const thread = await serveComet({
    ...chain.rpcOptions,
    dir: join(chain.dir, "thread"),
    consensus: { ...consensus, status },
    service: chain.service,
    chain: { dir: join(chain.dir, "evm"), config: evmGenesis(genesis).config },
    onExit: (reason) => reasons.push(reason),
  });
  const height = async () => {
    const answer = await fetch(`http://127.0.0.1:${thread.port}/status`).catch(() => undefined);
    return Number((await answer?.json())?.result?.sync_info.latest_block_height ?? 0);
  };
  await expect.poll(height, { timeout: 30_000 }).toBeGreaterThan(0);
  isBroken = true;
  await expect.poll(() => reasons, { timeout: 30_000 }).toEqual(["broken on purpose"]);
  const before = chain.bft.status().height;
  isBroken = false;
  await expect.poll(height, { timeout: 30_000 }).toBeGreaterThan(before);
  await thread.close();
  expect(await height()).toBe(0);
  await chain.stop();
}, 60_000);
