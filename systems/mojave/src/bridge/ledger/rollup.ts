/** What the bridge needs to know of the rollup's chain. */
import { type Bytes, type Chain, type ChainReader, mayContain, toHex } from "@coracle/evm";
import { firstHeight } from "../../records/first-height.ts";
import { isActive } from "../../rules/rules.ts";
import { WITHDRAWALS_ADDRESS, type Withdrawal, withdrawalsIn } from "../withdrawals/withdrawals.ts";
import { withdrawalCount } from "./cursors.ts";

export interface IncludedWithdrawal extends Withdrawal {
  /** The height of its block, and that block's time in seconds since 1970. */
  readonly height: bigint;
  readonly time: number;
  readonly hash: string;
}

export interface RollupView {
  head(): bigint;
  /** The time of the oldest block after the genesis, in seconds since 1970. Now, if there is none. */
  oldestTime(): number;
  count(): bigint;
  /** Empty if the block was deleted. */
  withdrawalsAt(height: bigint): readonly IncludedWithdrawal[];
  heightOf(hash: Bytes): bigint | undefined;
}

export const rollupOf = (chain: Pick<Chain, "head" | "state"> & { readonly reader: ChainReader }): RollupView => ({
  head: () => chain.head.number,
  oldestTime() {
    const block = chain.reader.hashAt(firstHeight(chain));
    return Number((block && chain.reader.header(block))?.timestamp ?? Date.now() / 1000);
  },
  count: () => withdrawalCount(chain.state),
  withdrawalsAt(height) {
    const { reader } = chain;
    const block = reader.hashAt(height);
    const header = block && reader.header(block);
    if (!header || !mayContain(header.logsBloom, WITHDRAWALS_ADDRESS)) return [];
    const receipts = reader.receipts(block) ?? [];
    return (reader.block(block)?.transactions ?? []).flatMap((transaction, index) =>
      withdrawalsIn(receipts.slice(index, index + 1), isActive(reader, "withdrawal-fee-limit", height)).map(
        (withdrawal) => ({
          ...withdrawal,
          height,
          time: Number(header.timestamp),
          hash: toHex(transaction.hash),
        }),
      ),
    );
  },
  heightOf(hash) {
    const block = chain.reader.position(hash)?.block;
    return block && chain.reader.header(block)?.number;
  },
});
