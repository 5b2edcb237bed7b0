/** Converts between a block and its data on Bitcoin. */
import {
  type Address,
  type Block,
  type BlockTemplate,
  type Bytes,
  type Candidate,
  type ChainNode,
  decodeTransaction,
  type Hash,
  validateHeader,
} from "@coracle/evm";
import { mintIn } from "../records/mints.ts";
import type { Records } from "../records/records.ts";
import type { BlockData } from "./payload.ts";

/** The header fields that are derived instead of published on Bitcoin. So a leader must use exactly these values. */
export const templateOf = (parent: Hash, sequencer: Address, extraData: Bytes) =>
  ({ coinbase: sequencer, prevRandao: parent, extraData }) satisfies Partial<BlockTemplate>;

/** The sources of mints are from the records. They tell a rebuilt bridge which transfers have ended. */
export const dataOf = ({ header, transactions, withdrawals = [] }: Block, records: Records): BlockData => ({
  timestamp: header.timestamp,
  extraData: header.extraData,
  transactions: transactions.map(({ encoded }) => encoded),
  mints: withdrawals.map(({ index, validatorIndex, address, amount }) => ({
    number: index,
    origin: validatorIndex,
    to: address,
    gwei: amount,
    source: mintIn(records, index)?.source ?? "",
  })),
});

/** Executes the data as the next block, without adding it. Throws `EvmError` if that block would break a rule. */
export function blockOf(data: BlockData, node: ChainNode, sequencer: Address): Candidate {
  const { chain } = node;
  const candidate = node.build({
    ...templateOf(chain.headHash, sequencer, data.extraData),
    timestamp: data.timestamp,
    transactions: data.transactions.map((encoded) => decodeTransaction(encoded)),
    withdrawals: data.mints.map(({ number, origin, to, gwei }) => ({
      index: number,
      validatorIndex: origin,
      address: to,
      amount: gwei,
    })),
  });
  const { header } = candidate.block;
  // The block may schedule or cancel a hardfork for its own height.
  validateHeader(header, chain.head, chain.forks.forBlock(header.number, header.extraData, chain.state));
  return candidate;
}
