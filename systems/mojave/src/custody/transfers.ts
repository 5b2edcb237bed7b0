/** The mints and withdrawals of the rollup's blocks that a signer has derived from Bitcoin and executed. */

import { type Address, areEqual, type Bytes, type Chain, EMPTY, EMPTY_ROOT, mayContain } from "@coracle/evm";
import type { YieldNow } from "../bridge/draft.ts";
import type { IncludedWithdrawal } from "../bridge/rollup.ts";
import { WITHDRAWALS_ADDRESS, withdrawalsIn } from "../bridge/withdrawals.ts";
import { MojaveError } from "../errors.ts";
import type { Journal } from "../records/journal.ts";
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

interface BlockTransfers extends Pick<SettledTransfers, "mints" | "withdrawals"> {
  readonly height: bigint;
}

type TransferJournal = Journal<BlockTransfers, readonly [height: bigint, hash: Bytes | undefined]>;

const BLOCKS_AT_ONCE = 250n;

/** `verified` returns the last block whose hash is in a confirmed commitment. `update` rejects with `missing`. */
export const settledTransfers = (
  chain: Pick<Chain, "reader">,
  verified: () => bigint,
  journal?: TransferJournal,
): SettledTransfers => new ChainTransfers(chain, verified, journal);

class ChainTransfers implements SettledTransfers {
  mints: SettledMint[] = [];
  withdrawals: IncludedWithdrawal[] = [];
  version = 0;
  readonly #chain: Pick<Chain, "reader">;
  readonly #verified: () => bigint;
  readonly #journal: TransferJournal | undefined;
  /** The blocks with transfers up to `#height`. Some may not be verified now, as after a start. */
  #blocks: BlockTransfers[] = [];
  /** How many of them are in the two lists. */
  #listed = 0;
  #height = 0n;
  #hash: Bytes | undefined;

  constructor(chain: Pick<Chain, "reader">, verified: () => bigint, journal?: TransferJournal) {
    this.#chain = chain;
    this.#verified = verified;
    this.#journal = journal;
    const saved = journal?.load();
    if (saved) [this.#blocks, this.#height, this.#hash] = [saved.entries, ...saved.position];
  }

  async update(yieldNow: YieldNow): Promise<void> {
    for (; ; await yieldNow()) {
      const verified = this.#verified();
      const isReplaced = this.#hash && !areEqual(this.#hash, this.#chain.reader.hashAt(this.#height) ?? EMPTY);
      if (isReplaced) [this.#blocks, this.#height, this.#hash] = [[], 0n, undefined];
      if (isReplaced || verified < (this.#blocks[this.#listed - 1]?.height ?? 0n)) this.#clearLists();
      const start = this.#height;
      while (this.#height < verified && this.#height < start + BLOCKS_AT_ONCE) this.#addBlock(this.#height + 1n);
      if (this.#height > start) this.#journal?.save(this.#blocks, [this.#height, this.#hash]);
      this.#listUpTo(verified);
      if (this.#height >= verified) return;
    }
  }

  #clearLists(): void {
    [this.mints, this.withdrawals, this.#listed] = [[], [], 0];
    this.version++;
  }

  #listUpTo(verified: bigint): void {
    for (const { height, mints, withdrawals } of this.#blocks.slice(this.#listed)) {
      if (height > verified) return;
      this.mints.push(...mints);
      this.withdrawals.push(...withdrawals);
      this.#listed++;
      this.version++;
    }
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
    if (mints.length + withdrawals.length > 0)
      this.#blocks.push({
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
