/** The mints and withdrawals of the rollup's blocks that a signer has derived from Bitcoin and executed. */
import { type Address, areEqual, type Bytes, type Chain, EMPTY, EMPTY_ROOT, mayContain } from "@coracle/evm";
import type { YieldNow } from "../bridge/draft.ts";
import type { IncludedWithdrawal } from "../bridge/rollup.ts";
import { WITHDRAWALS_ADDRESS, withdrawalsIn } from "../bridge/withdrawals.ts";
import { MojaveError } from "../errors.ts";
import { isActive } from "../rules/rules.ts";

export interface SettledMint {
  readonly number: bigint;
  readonly origin: bigint;
  readonly to: Address;
  readonly gwei: bigint;
}

/** Both lists always cover the same prefix of the rollup's blocks. */
export interface SettledTransfers {
  readonly mints: readonly SettledMint[];
  /** At the index of their number. */
  readonly withdrawals: readonly IncludedWithdrawal[];
  /** Counts the changes of the lists. */
  readonly version: number;
  update(yieldNow: YieldNow): Promise<void>;
}

const BLOCKS_AT_ONCE = 250n;

/** `verified` returns the last block whose hash is in a confirmed commitment. `update` rejects with `missing`. */
export const settledTransfers = (chain: Pick<Chain, "reader">, verified: () => bigint): SettledTransfers =>
  new ChainTransfers(chain, verified);

class ChainTransfers implements SettledTransfers {
  mints: SettledMint[] = [];
  withdrawals: IncludedWithdrawal[] = [];
  version = 0;
  readonly #chain: Pick<Chain, "reader">;
  readonly #verified: () => bigint;
  #height = 0n;
  #hash: Bytes | undefined;

  constructor(chain: Pick<Chain, "reader">, verified: () => bigint) {
    this.#chain = chain;
    this.#verified = verified;
  }

  async update(yieldNow: YieldNow): Promise<void> {
    for (; ; await yieldNow()) {
      const verified = this.#verified();
      const isReplaced = this.#hash && !areEqual(this.#hash, this.#chain.reader.hashAt(this.#height) ?? EMPTY);
      if (isReplaced || verified < this.#height) this.#forget();
      const end = this.#height + BLOCKS_AT_ONCE;
      while (this.#height < verified && this.#height < end) this.#addBlock(this.#height + 1n);
      if (this.#height === verified) return;
    }
  }

  #forget(): void {
    [this.mints, this.withdrawals, this.#height, this.#hash] = [[], [], 0n, undefined];
    this.version++;
  }

  #addBlock(height: bigint): void {
    const { reader } = this.#chain;
    const required = <Value>(value: Value | undefined): Value => {
      if (value) return value;
      throw new MojaveError("missing", `A signer needs all blocks of the rollup, but block ${height} is pruned.`);
    };
    const hash = required(reader.hashAt(height));
    const { withdrawalsRoot = EMPTY_ROOT, logsBloom, timestamp } = required(reader.header(hash));
    // Mints are in the block's `withdrawals` (EIP-4895), with their kind as `validatorIndex`. Real withdrawals are logs.
    const mints = areEqual(withdrawalsRoot, EMPTY_ROOT) ? [] : (required(reader.block(hash)).withdrawals ?? []);
    const withdrawals = mayContain(logsBloom, WITHDRAWALS_ADDRESS)
      ? withdrawalsIn(required(reader.receipts(hash)), isActive(reader, "withdrawal-fee-limit", height))
      : [];
    for (const { index, validatorIndex, address, amount } of mints)
      this.mints.push({ number: index, origin: validatorIndex, to: Uint8Array.from(address), gwei: amount });
    for (const withdrawal of withdrawals)
      this.withdrawals.push({ ...withdrawal, height, time: Number(timestamp), hash: "" });
    if (mints.length + withdrawals.length > 0) this.version++;
    [this.#height, this.#hash] = [height, hash];
  }
}
