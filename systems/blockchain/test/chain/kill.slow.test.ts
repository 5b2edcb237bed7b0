/** Kills a chain's process at any moment. Afterwards the state must be exactly the one that some block left. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { openChain } from "../../src/chain/open-chain.ts";
import { BLOCKS_TO_KEEP } from "../../src/chain/prune/mode.ts";
import { regtest } from "../../src/consensus/params.ts";
import type { Block } from "../../src/primitives/block.ts";
import { genesis, makeLine, scriptOf, simpleRules } from "./support/blocks.ts";
import { Random } from "./support/random.ts";
import { replay } from "./support/twin.ts";

const KILLS = 12;
const here = fileURLToPath(new URL(".", import.meta.url));
const dir = tempDir(beforeEach, afterEach);

const MOMENTS = ["before", "during", "after"] as const;

/** Lets the program work until it kills itself at its n-th write. Returns the last height that it reported. */
async function workAndDie(write: number, moment: string, program = "line-writer"): Promise<number> {
  const args = [join(here, `support/${program}.mjs`), join(here, "../../dist"), dir, String(write), moment];
  const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  let said = "";
  child.stdout.on("data", (bytes: Buffer) => {
    said += bytes.toString();
  });
  const [, signal] = await once(child, "close");
  expect(signal).toBe("SIGKILL");
  const last = said.trim().split("\n").at(-1);
  return last ? Number(last.split(" ")[1]) : 0;
}

it("the chain is consistent after a kill at any write, and has lost no acknowledged block", {
  timeout: 120_000,
}, async () => {
  const random = new Random(5);
  let height = 0;
  for (let i = 0; i < KILLS; i++) {
    const said = await workAndDie(10 + random.below(60), MOMENTS[i % MOMENTS.length]!);
    const chain = await openChain({ dir, network: regtest, rules: simpleRules, diskReserveBytes: 0 });
    try {
      // A round of line-writer.mjs may go three blocks back before it adds five.
      expect(chain.tip.height).toBeGreaterThanOrEqual(said - 3);
      expect(chain.tip.height).toBeGreaterThanOrEqual(height - 3);
      height = chain.tip.height;
      const line: Block[] = [];
      for (let at = 0; at <= height; at++) line.push((await chain.block(chain.at(at)!))!);
      const { coins } = replay(line);
      expect((await chain.coinStats()).coinCount).toBe(coins.size);
      for (const { outpoint, coin } of coins.values()) expect(chain.coin(outpoint)).toEqual(coin);
      for (const owner of [0x51, 0x52, 0x53]) {
        const script = Buffer.from([owner]);
        const own = [...coins.values()].filter(({ coin }) => coin.script.equals(script));
        expect(chain.scriptSummary(script).coinCount).toBe(own.length);
      }
    } finally {
      await chain.close();
    }
  }
  expect(height).toBeGreaterThan(5);
});

it("the chain is consistent after kills during pruning, and continues to prune", { timeout: 120_000 }, async () => {
  const open = () => openChain({ dir, network: regtest, rules: simpleRules, diskReserveBytes: 0, prune });
  const prune = { kind: "manual" } as const;
  const line = makeLine(genesis, BLOCKS_TO_KEEP + 40);
  let chain = await open();
  await chain.addHeaders(line.map(({ header }) => header));
  for (const block of line) await chain.addBlock(block);
  const { hash } = await chain.coinStats("hash_serialized_3");
  await chain.close();
  for (const [i, moment] of [...MOMENTS, ...MOMENTS].entries()) {
    await workAndDie(3 + i, moment, "prune-writer");
    chain = await open();
    const { last } = chain.pruning;
    expect(last).toBeGreaterThan(i);
    for (const [below, block] of line.entries())
      expect(await chain.block(chain.at(below + 1)!)).toEqual(below < last ? undefined : block);
    const { items } = await chain.scriptHistory(scriptOf(0), { limit: 1000 });
    expect(items.length).toBe(line.length - last);
    expect((await chain.coinStats("hash_serialized_3")).hash).toEqual(hash);
    await chain.close();
  }
  chain = await open();
  await chain.prune(1000);
  expect(chain.pruning.last).toBe(40);
  await chain.close();
});
