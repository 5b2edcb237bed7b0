import { openChain } from "@coracle/evm";
import { afterEach, expect, it, vi } from "vitest";
import { chainOptions } from "../../src/node/evm-genesis.ts";
import { genesisOf, members, Network, SOON } from "./network.ts";

const [validator] = members;
let network: Network;
afterEach(() => network.close().finally(() => vi.unstubAllEnvs()));

/** Resolves with the oldest block whose state is kept afterwards. */
async function run(keptStates: number, blocks: bigint) {
  const { chain } = (await network.start(validator, { keptStates, timing: { pauseMs: 1, tickMs: 1 } })).node;
  const end = chain.head.number + blocks;
  await expect.poll(() => chain.head.number, SOON).toBeGreaterThan(end);
  const { oldest } = chain.stateHistory;
  await network.stop(validator);
  return oldest;
}

it("another pruning deletes an archive only with ARCHIVE=false", async () => {
  network = new Network(genesisOf(1));
  await run(Number.POSITIVE_INFINITY, 5n);
  expect(await run(2, 3n)).toBe(0n);
  vi.stubEnv("ARCHIVE", "false");
  expect(await run(2, 3n)).toBeGreaterThan(0n);
});

it("a restore moves an archive aside, and keeps no chain that has only recent states", async () => {
  network = new Network(genesisOf(1));
  await run(Number.POSITIVE_INFINITY, 130n);
  await network.backup(validator);
  const { archive } = await network.restore(validator);
  expect((await network.restore(validator)).archive).toBeUndefined();
  const kept = await openChain({ dir: archive, ...chainOptions(network.genesis) });
  expect(kept.head.number - kept.stateHistory.oldest).toBeGreaterThan(130n);
  await kept.close();
});
