/** The mints and withdrawals of the rollup's blocks that a signer has derived from Bitcoin and executed. */

import { type Address, areEqual, type Bytes, type Chain, EMPTY, EMPTY_ROOT, mayContain } from "@coracle/evm";
import type { YieldNow } from "../bridge/ledger/draft.ts";
import type { IncludedWithdrawal } from "../bridge/ledger/rollup.ts";
import { WITHDRAWALS_ADDRESS, withdrawalsIn } from "../bridge/withdrawals/withdrawals.ts";
import { MojaveError } from "../errors.ts";
import { Journal } from "../records/journal.ts";
import { isActive } from "../rules/rules.ts";

export interface SettledMint {
  readonly number: bigint;
  readonly origin: bigint;
  readonly to: Address;
  readonly gwei: bigint;
}

export interface BlockTransfers {
  readonly height: bigint;
  readonly mints: readonly SettledMint[];
  /** Their numbers continue those of the block before. */
  readonly withdrawals: readonly IncludedWithdrawal[];
}

export type TransferJournal = Journal<BlockTransfers, readonly [height: bigint, hash: Bytes | undefined]>;

export interface SettledTransfers {
  /** The blocks that have transfers. Its position is the last block that was read. */
  readonly journal: TransferJournal;
  /** How many of them are verified. Others may have been before, as before a restart. */
  readonly count: number;
  update(yieldNow: YieldNow): Promise<void>;
}

const BLOCKS_AT_ONCE = 250n;

/** `verified` returns the last block whose hash is in a confirmed commitment. `update` rejects with `missing`. */
export const settledTransfers = (
  chain: Pick<Chain, "reader">,
  verified: () => bigint,
  journal: TransferJournal = new Journal(),
): SettledTransfers => new ChainTransfers(chain, verified, journal);

class ChainTransfers implements SettledTransfers {
  readonly journal: TransferJournal;
  count = 0;
  readonly #chain: Pick<Chain, "reader">;
  readonly #verified: () => bigint;
  #height: bigint;
  #hash: Bytes | undefined;

  constructor(chain: Pick<Chain, "reader">, verified: () => bigint, journal: TransferJournal) {
    this.#chain = chain;
    this.#verified = verified;
    this.journal = journal;
    [this.#height, this.#hash] = journal.position ?? [0n, undefined];
  }

  async update(yieldNow: YieldNow): Promise<void> {
    const { journal } = this;
    for (; ; await yieldNow()) {
      const verified = this.#verified();
      if (this.#hash && !areEqual(this.#hash, this.#chain.reader.hashAt(this.#height) ?? EMPTY)) {
        [this.count, this.#height, this.#hash] = [0, 0n, undefined];
        journal.truncate(0);
        journal.save([0n, undefined]);
      }
      const start = this.#height;
      while (this.#height < verified && this.#height < start + BLOCKS_AT_ONCE) this.#addBlock(this.#height + 1n);
      if (this.#height > start) journal.save([this.#height, this.#hash]);
      this.count = journal.countWhile(({ height }) => height <= verified);
      if (this.#height >= verified) return;
    }
  }

  #addBlock(height: bigint): void {
    const { reader } = this.#chain;
    const required = <Value>(value: Value | undefined): Value => {
      if (value) return value;
      throw new MojaveError(
        "missing",
        `This signer has pruned block ${height}, and needs it again. Empty its folder: it derives the blocks anew.`,
      );
    };
    const hash = required(reader.hashAt(height));
    const { withdrawalsRoot = EMPTY_ROOT, logsBloom, timestamp } = required(reader.header(hash));
    // Mints are in the block's `withdrawals` (EIP-4895), with their kind as `validatorIndex`. Real withdrawals are logs.
    const mints = areEqual(withdrawalsRoot, EMPTY_ROOT) ? [] : (required(reader.block(hash)).withdrawals ?? []);
    const withdrawals = mayContain(logsBloom, WITHDRAWALS_ADDRESS)
      ? withdrawalsIn(required(reader.receipts(hash)), isActive(reader, "withdrawal-fee-limit", height))
      : [];
    if (mints.length + withdrawals.length > 0)
      this.journal.push({
        height,
        mints: mints.map(({ index, validatorIndex, address, amount }) => ({
          number: index,
          origin: validatorIndex,
          to: Uint8Array.from(address),
          gwei: amount,
        })),
        withdrawals: withdrawals.map((withdrawal) => ({ ...withdrawal, height, time: Number(timestamp), hash: "" })),
      });
    [this.#height, this.#hash] = [height, hash];
  }
}
