/** A single sequencer, for testing programs that follow one. The blocks that it mines are final at once. */
import { type BlockTemplate, ChainNode, developmentGenesis, type Genesis, keccak256, openChain } from "@coracle/evm";
import { messageOf } from "../../src/errors.ts";
import type { FeedSource, SubmitResult } from "../../src/feed/source.ts";
import { epochData } from "../../src/leader/epoch.ts";
import { sealBlock } from "../../src/leader/seal.ts";
import { recordNames } from "../../src/records/names.ts";
import type { RecordStore } from "../../src/records/records.ts";
import { payer, signedBy } from "./payments.ts";
import { memoryRecords } from "./records.ts";

export { payer };

/** `payer` has coins from the beginning. */
export const testGenesis: Genesis = developmentGenesis({
  chainId: 1729n,
  accounts: [payer],
  balance: 10n ** 24n,
  gasLimit: 150_000_000n,
  timestamp: 0n,
  fork: "prague",
});

export interface TestSource extends FeedSource {
  readonly node: ChainNode;
  readonly records: RecordStore;
  /** Mines blocks with the waiting transactions. */
  mine(count?: number, template?: Partial<BlockTemplate>): void;
  /** Sets the epoch of the following blocks. */
  lead(epoch: number): void;
  close(): Promise<void>;
}

export interface TestSourceOptions {
  readonly dir: string;
  readonly key: Uint8Array;
  /**
   * The clock for block times. With other times or transactions, the result is a different chain. Default: the real
   * time.
   */
  readonly now?: () => number;
}

export async function testSource({ dir, key, now = Date.now }: TestSourceOptions): Promise<TestSource> {
  const chain = await openChain({ dir, genesis: testGenesis, isTemporary: true });
  const node = new ChainNode(chain, { now });
  const records = memoryRecords();
  const listeners = new Set<() => void>();
  let epoch = 1;
  const mineOne = (template) => {
    const { block } = node.mine({ extraData: epochData(epoch), ...template });
    const seal = sealBlock(chain.headHash, chain.reader.chainId, key);
    records.write([[recordNames.seal(block.header.number), seal]]);
    for (const listener of listeners) listener();
  };
  return {
    chain,
    dir,
    node,
    records,
    epoch: () => epoch,
    submit: async (raw) => raw.map((transaction) => taken(node, transaction)),
    subscribe: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    mine: (count = 1, template = {}) => {
      for (let left = count; left > 0; left--) mineOne(template);
    },
    lead: (next) => {
      epoch = next;
    },
    close: () => chain.close(),
  };
}

function taken(node: ChainNode, raw: Uint8Array): SubmitResult {
  const hash = keccak256(raw);
  if (node.pool.get(hash) || node.chain.reader.position(hash)) return { hash };
  try {
    return { hash: node.submit(raw) };
  } catch (error) {
    return { error: { code: -32000, message: messageOf(error) } };
  }
}

export const payment = (nonce: bigint, to = new Uint8Array(20).fill(7)): Uint8Array =>
  signedBy(payer.privateKey, { nonce, to, maxPriorityFeePerGas: 1n });
