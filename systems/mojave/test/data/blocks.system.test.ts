import { ChainNode, developmentGenesis, openChain } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { blockOf, dataOf, templateOf } from "../../src/data/blocks.ts";
import { epochData, ruleChangeData } from "../../src/leader/epoch.ts";
import { ON_CHAIN_RULES } from "../../src/rules/rules.ts";
import { tempDir } from "../support/temporary.ts";

const sequencer = new Uint8Array(20).fill(1);
const pragueAt = (height) => ruleChangeData(1, 0, { mask: 1n, height });

it.each([
  ["cancels Prague at its very height", "cancun", [pragueAt(2n), pragueAt(0n)], "cancun"],
  ["schedules Prague for itself", "cancun", [pragueAt(1n)], "prague"],
  ["goes from Shanghai to Prague", "shanghai", [pragueAt(2n), epochData(1)], "prague"],
])("readers of Bitcoin accept a block that %s", async (_, fork, headers, lastFork) => {
  const given = developmentGenesis({
    chainId: 7n,
    accounts: [],
    balance: 0n,
    gasLimit: 10n ** 7n,
    timestamp: 0n,
    fork,
  });
  const genesis = { ...given, config: { ...given.config, onChainRules: ON_CHAIN_RULES } };
  const chain = await openChain({ dir: tempDir(onTestFinished), genesis, isTemporary: true });
  onTestFinished(() => chain.close());
  const node = new ChainNode(chain);
  for (const extraData of headers) {
    const { block } = node.build(templateOf(chain.headHash, sequencer, extraData));
    expect(blockOf(dataOf(block, undefined), node, sequencer).block.header).toEqual(block.header);
    chain.import(block);
  }
  expect(chain.forks.rulesOf(chain.head).fork).toBe(lastFork);
});
