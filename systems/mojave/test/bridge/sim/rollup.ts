/** A model of the rollup: one user's balance, the contract's withdrawals, and blocks with the records' mints. */
import { areEqual, fromInteger, toHex } from "@coracle/evm";
import { adoptMints } from "../../../src/bridge/blocks/rebuilt-mints.ts";
import type { IncludedWithdrawal, RollupView } from "../../../src/bridge/ledger/rollup.ts";
import { GWEI_PER_SATOSHI, type Mint, mintIn, mintsDue } from "../../../src/records/mints.ts";
import { recordNames } from "../../../src/records/names.ts";
import { memoryRecords } from "../../support/records.ts";

export const ACCOUNT = new Uint8Array(20).fill(9);

export class RollupModel implements RollupView {
  readonly records = memoryRecords();
  height = 0n;
  /** The last block whose commitment is confirmed. */
  settled = 0n;
  /** In satoshis. */
  balance = 0n;
  withdrawals: readonly IncludedWithdrawal[] = [];
  mints: readonly Mint[] = [];

  /** The chain after each block. */
  #history: readonly Pick<RollupModel, "height" | "balance" | "withdrawals" | "mints">[] = [];

  head = () => this.height;
  oldestTime = () => 0;
  count = () => BigInt(this.withdrawals.length);
  withdrawalsAt = (height: bigint) => this.withdrawals.filter((withdrawal) => withdrawal.height === height);
  heightOf = (hash: Uint8Array) => this.withdrawals.find((withdrawal) => withdrawal.hash === toHex(hash))?.height;

  withdraw(satoshis: bigint, to: string): void {
    if (satoshis < 10_000n || satoshis > this.balance) return;
    const [number, height] = [this.count(), ++this.height];
    const hash = `0x${String(number).padStart(64, "0")}`;
    this.balance -= satoshis;
    this.withdrawals = [...this.withdrawals, { number, from: ACCOUNT, satoshis, to, height, time: 0, hash }];
    this.#remember();
  }

  mine(): void {
    this.height++;
    for (const { index, address, amount } of mintsDue(this.records)) {
      if (areEqual(address, ACCOUNT)) this.balance += amount / GWEI_PER_SATOSHI;
      this.mints = [...this.mints, mintIn(this.records, index) as Mint];
      this.records.write([[recordNames.nextMintNumber, fromInteger(index + 1n)]]);
    }
    this.#remember();
  }

  /** The chain up to this height. */
  at(height: bigint) {
    return this.#history.findLast((block) => block.height <= height);
  }

  /** All disks are lost, and Bitcoin has the blocks up to this height. Of the records, only those of `kept` stay. */
  rebuild(height: bigint, kept: readonly string[]): void {
    this.#history = this.#history.filter((block) => block.height <= height);
    Object.assign(this, this.#history.at(-1));
    this.records.replace(kept.map((name) => [name, this.records.get(name) as Uint8Array]));
    const mints = this.mints.map((mint, number) => ({ ...mint, number: BigInt(number) }));
    this.records.write(adoptMints(this.records, mints));
  }

  #remember(): void {
    const { height, balance, withdrawals, mints } = this;
    this.#history = [...this.#history, { height, balance, withdrawals, mints }];
  }

  /** Another disk with the same content. */
  copy(): RollupModel {
    const [other, { height, settled, balance, withdrawals, mints }] = [new RollupModel(), this];
    other.#history = this.#history;
    other.records.replace([...this.records.copy()]);
    return Object.assign(other, { height, settled, balance, withdrawals, mints });
  }

  /** Returns the function that restores the backup. */
  backUp(): () => void {
    const { height, settled, balance, withdrawals, mints } = this;
    const [rows, history] = [[...this.records.copy()], this.#history];
    return () => {
      this.#history = history;
      Object.assign(this, { height, settled, balance, withdrawals, mints });
      this.records.replace(rows);
    };
  }
}
