/** A rollup whose blocks, batches and proofs a test makes by hand, as a leader would. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOfKey, ChainNode, developmentGenesis, openChain } from "@coracle/evm";
import { encodeBatch, lastBatch } from "../../src/batch/batch.ts";
import { withWithdrawals } from "../../src/bridge/withdrawals/withdrawals.ts";
import { templateOf } from "../../src/data/blocks.ts";
import { epochData } from "../../src/leader/epoch.ts";
import { accountAt } from "../../src/leader/key-history.ts";
import { keyHistoryIn } from "../../src/leader/rotation.ts";
import { changesAfterMints, encodeMint, mintsDue, unusedMintNumber } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { firstRecords } from "../../src/sequencer/bootstrap.ts";
import { committerWallet } from "../../src/settlement/committer.ts";
import { signedBy } from "./payments.ts";
import { memoryRecords } from "./records.ts";

export const KEY = new Uint8Array(32).fill(8);
export const SEQUENCER = addressOfKey(KEY);
export const WALLET = committerWallet(KEY, "regtest");
export const ROLLUP = { chainId: 1729n, sequencer: SEQUENCER };

const privateKey = new Uint8Array(32).fill(9);
/** The key of the account that has coins. */
export const USER_KEY = privateKey;
const accounts = [{ privateKey, address: addressOfKey(privateKey) }];
const rules = { chainId: 1729n, balance: 10n ** 24n, gasLimit: 150_000_000n, timestamp: 0n, fork: "prague" } as const;
const genesis = withWithdrawals(developmentGenesis({ ...rules, accounts }));
export const NETWORK = { genesis, chainId: 1729n, testCoins: 0n };

export type TestRollup = Awaited<ReturnType<typeof openRollup>>;

/** With `isNew`, it has the records of a new rollup. Otherwise it has none. */
export async function openRollup(isNew = true, genesis = NETWORK.genesis) {
  const dir = mkdtempSync(join(tmpdir(), "mojave-rollup-"));
  const chain = await openChain({ dir, genesis, isTemporary: true });
  const [node, records] = [new ChainNode(chain), memoryRecords()];
  if (isNew) records.write(firstRecords(KEY));
  return {
    chain,
    node,
    records,
    /** Sends a transaction with this calldata. */
    send(data: Uint8Array = new Uint8Array()): void {
      const nonce = node.pool.nextNonce(addressOfKey(privateKey));
      const gas = { gasLimit: 21_000n + 40n * BigInt(data.length), maxPriorityFeePerGas: 1n };
      node.submit(signedBy(privateKey, { nonce, to: SEQUENCER, data, ...gas }));
    },
    mint(origin: bigint, source: string): void {
      const mint = encodeMint({ origin, to: SEQUENCER, gwei: 1_000n, source });
      records.write([[recordNames.mint(unusedMintNumber(records)), mint]]);
    },
    mine({ count = 1, seconds = 1, epoch = 1, extraData = epochData(epoch) } = {}): void {
      for (let left = count; left > 0; left--) {
        const timestamp = chain.head.timestamp + BigInt(seconds);
        const keyHistory = keyHistoryIn(records);
        const miner = keyHistory ? accountAt(keyHistory, chain.head.number + 1n) : SEQUENCER;
        const template = templateOf(chain.headHash, miner, extraData);
        records.write(
          changesAfterMints(node.mine({ ...template, timestamp, withdrawals: mintsDue(records) }).block, records),
        );
      }
    },
    /** Makes a proven batch of all blocks that are in none. */
    prove(): void {
      const { number: before = 0n, last = 0n, hash: parentHash = chain.genesisHash } = lastBatch(records) ?? {};
      const { number: height, stateRoot } = chain.head;
      const batch = {
        number: before + 1n,
        first: last + 1n,
        last: height,
        parentHash,
        hash: chain.headHash,
        stateRoot,
      };
      records.write([
        [recordNames.batch(batch.number), encodeBatch(batch)],
        [recordNames.proof(batch.number), Buffer.from("proof")],
      ]);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await chain.close();
      rmSync(dir, { recursive: true });
    },
  };
}
