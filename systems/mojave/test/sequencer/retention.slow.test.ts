/** Sequencers that delete old blocks, and what proofs and withdrawals still need. */
import { join } from "node:path";
import { decodeWitness, executeWitness, ForkSchedule, witnessOf } from "@coracle/evm";
import { expect, it } from "vitest";
import { restoreBackup, writeBackup } from "../../src/backup/copy.ts";
import { encodeBatch } from "../../src/batch/batch.ts";
import { legacyCursorChange } from "../../src/bridge/ledger/cursors.ts";
import { chainDirIn } from "../../src/integrity/stores.ts";
import { readNetwork } from "../../src/network/network.ts";
import { firstHeight } from "../../src/records/first-height.ts";
import { recordNames } from "../../src/records/names.ts";
import { propose } from "../../src/sequencer/propose.ts";
import { payer, signedBy } from "../support/payments.ts";
import { type TestSequencer, TestSequencers } from "../support/sequencers.ts";
import { withdrawalCall } from "../support/withdraw.ts";

const SOON = { timeout: 60_000 };
const network = await readNetwork();
const zero = new Uint8Array(32);

const grown = async ({ node: { chain } }: TestSequencer, blocks: bigint) => {
  const goal = chain.head.number + blocks;
  await expect.poll(() => chain.head.number, SOON).toBeGreaterThan(goal);
};

/** Records that all blocks so far are proven. Returns the last one's height. */
async function prove({ log, node }: TestSequencer, number: bigint): Promise<bigint> {
  const last = node.chain.head.number;
  const batch = encodeBatch({ number, first: 1n, last, parentHash: zero, hash: zero, stateRoot: zero });
  await propose(log, {
    kind: "records",
    changes: [
      [recordNames.batch(number), batch],
      [recordNames.proof(number), zero],
    ],
  });
  return last;
}

it("blocks are pruned once proven and their withdrawals paid; a restored sequencer can prove the rest", async () => {
  await using group = await TestSequencers.create({ key: payer.privateKey, blockMs: 10, retainedBlocks: 10 });
  const first = await group.start("a");
  const { node, records, state, log } = first;
  await grown(first, 3n);
  await first.service.pool.add(signedBy(payer.privateKey, withdrawalCall(10n ** 15n, "")));
  await expect.poll(() => state.checkpoints.newest, SOON).toBeDefined();
  const base = state.checkpoints.newest as bigint;
  await grown(first, 20n);
  expect(firstHeight(node.chain)).toBe(1n);

  const proven = await prove(first, 1n);
  await grown(first, 5n);
  expect(firstHeight(node.chain)).toBe(1n);

  await propose(log, { kind: "records", changes: [legacyCursorChange({ number: 1n, height: proven })] });
  await grown(first, 5n);
  expect(firstHeight(node.chain)).toBe(base);
  expect([base - 1n, base].map((height) => records.get(recordNames.seal(height)) !== undefined)).toEqual([false, true]);

  // A backup has only the newest state, so the one before the next batch must come from the checkpoint.
  const dir = group.dirOf("restored");
  await restoreBackup({ dir, id: "a", network }, writeBackup(first));
  const { genesis } = network;
  const range = { dir: chainDirIn(dir), config: genesis.config, first: proven + 1n, last: proven + 2n };
  const rebuild = { dir: join(dir, "rebuilt"), genesis };
  await expect(witnessOf({ ...range, rebuild })).rejects.toThrow("was pruned");
  const witness = await witnessOf({
    ...range,
    rebuild: { ...rebuild, checkpoint: join(dir, "checkpoints", `${base}`) },
  });
  const { last } = executeWitness(decodeWitness(witness), { forks: ForkSchedule.from(genesis.config) });
  expect(last.number).toBe(proven + 2n);

  await expect.poll(() => state.checkpoints.newest, SOON).toBeGreaterThan(base);
  await prove(first, 2n);
  await expect.poll(() => firstHeight(node.chain), SOON).toBeGreaterThan(base);
}, 120_000);
