import { ChainNode, listRules, openChain } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { blockOf, dataOf } from "../../src/data/blocks.ts";
import { epochOf } from "../../src/leader/epoch.ts";
import { readNetwork } from "../../src/network/network.ts";
import { calls } from "../../src/operator/calls.ts";
import { TestSequencers } from "../support/sequencers.ts";
import { tempDir } from "../support/temporary.ts";

const SOON = { timeout: 60_000 };

it("a hardfork is scheduled once all are ready, outlives its leader, and follows from the blocks' data", async () => {
  const group = await TestSequencers.create();
  onTestFinished(() => group[Symbol.asyncDispose]());
  for (const id of ["sequencer-0", "sequencer-1"]) await group.start(id);
  const prover = { role: "prover", name: "old", rules: [] };
  const call = async (name, parameters = {}) =>
    calls[name]({ sequencer: await group.leader(), status: () => ({}), knownRules: async () => [prover] }, parameters);
  const first = await group.settled();
  await expect.poll(() => first.node.chain.head.number, SOON).toBeGreaterThan(0n);
  const inactive = ({ forks, head }) =>
    listRules(forks, head).flatMap(({ name, state }) => (state === "active" ? [] : `${name} ${state}`));
  expect(inactive(first.node.chain)).toEqual(["osaka off"]);

  const osaka = { rules: "osaka", height: "+100000" };
  await expect(call("schedule-rules", osaka)).rejects.toThrow("prover old runs an older version");
  await call("schedule-rules", { ...osaka, force: true });
  expect(inactive(first.node.chain)).toEqual(["osaka scheduled"]);
  await call("cancel-rules", osaka);
  expect(inactive(first.node.chain)).toEqual(["osaka off"]);

  prover.rules = ["osaka"];
  await call("pause");
  const { height, isInBlock } = await call("schedule-rules", { ...osaka, height: "+5" });
  expect(isInBlock).toBe(false);
  await first.stop();
  await call("resume");
  const { node, records } = await group.leader();
  await expect.poll(() => inactive(node.chain), SOON).toEqual([]);

  const chain = await openChain({
    dir: tempDir(onTestFinished),
    genesis: (await readNetwork()).genesis,
    isTemporary: true,
  });
  onTestFinished(() => chain.close());
  const rebuilt = new ChainNode(chain);
  const { reader } = node.chain;
  while (chain.head.number < height) {
    expect(chain.forks.rulesOf(chain.head).fork).toBe("prague");
    const block = reader.block(reader.hashAt(chain.head.number + 1n));
    expect(epochOf(block.header)).toBeGreaterThan(0);
    chain.add(blockOf(dataOf(block, records), rebuilt, block.header.coinbase));
  }
  expect(chain.forks.rulesOf(chain.head).fork).toBe("osaka");
  expect(Buffer.compare(chain.headHash, reader.hashAt(BigInt(height)))).toBe(0);
}, 90_000);
