/**
 * Reads the bridge's deposits and payments from Bitcoin's blocks, for the audit. This shares no code with the bridge's
 * own indexer, so that a bug there shows here. A vault is an address of the bridge. A payout is a transaction that
 * spends from it, and its tag names the withdrawals that it pays (`bridge/withdrawals/payout-tag.ts`).
 */

import { areEqual, type Bytes, toHex } from "@coracle/evm";
import { type BitcoinBlock, type BitcoinTransaction, transactionsOf } from "../bitcoin/block.ts";
import type { Bitcoin, BlockRef } from "../bitcoin/client.ts";
import { refundedBy } from "../bridge/deposits/refunds.ts";
import { DUST } from "../bridge/ledger/payout.ts";
import { payoutTagIn, vaultMoveIn } from "../bridge/withdrawals/payout-tag.ts";
import { MojaveError } from "../errors.ts";
import {
  type NamedAddresses,
  namedAccount,
  type OutsideCoin,
  type SeenRefund,
  type TakenCoin,
  UnsweptScan,
} from "./unswept.ts";

export interface Deposit {
  readonly id: string;
  /** Empty if it names no account. The bridge owes it all the same. */
  readonly to: string;
  readonly satoshis: bigint;
  readonly height: number;
}

/** An output that the bridge's coins have paid to somebody else. */
export interface Payment {
  /** `ID:INDEX`. */
  readonly outpoint: string;
  readonly script: string;
  readonly satoshis: bigint;
  readonly height: number;
  /** Bounds of its share of the fee. They are equal unless the change was dust. */
  readonly minFee: bigint;
  readonly maxFee: bigint;
  /** The numbers of the withdrawals that its transaction names, if it does. */
  readonly numbers?: readonly [first: number, last: number];
}

export interface BitcoinSide {
  readonly deposits: readonly Deposit[];
  /** Oldest first. */
  readonly payments: readonly Payment[];
  /** The fees of UTXO consolidations, by the number and fingerprint of the withdrawal that pays them. */
  readonly consolidationFees: ReadonlyMap<string, bigint>;
  /** The bridge's balance, in satoshis. */
  readonly held: bigint;
  /** Of the vault that takes deposits at the tip. */
  readonly vaultScript: Bytes;
  readonly unswept: readonly OutsideCoin[];
  readonly taken: readonly TakenCoin[];
  readonly refunds: readonly SeenRefund[];
}

const OP_RETURN = 0x6a;

/** Reads the blocks from a height up to `tip`. `vaultScript` is the script with which the bridge began. */
export async function readBitcoin(
  bitcoin: Bitcoin,
  vaultScript: Bytes,
  fromHeight: number,
  tip: BlockRef,
  addresses: NamedAddresses = { vaults: [vaultScript], accountAt: () => undefined },
): Promise<BitcoinSide> {
  const scan = new BitcoinScan(vaultScript, addresses);
  let previous: string | undefined;
  for (let height = fromHeight; height <= tip.height; height++) {
    const hash = height === tip.height ? tip.hash : await bitcoin.hashAt(height);
    const block = hash && (await bitcoin.block({ height, hash }));
    if (!block || block.previous !== (previous ?? block.previous))
      throw new MojaveError(
        "unreachable",
        `Bitcoin was reorganised at block ${height} during the audit. Run it again.`,
      );
    scan.addBlock(block);
    previous = hash;
  }
  return scan.result();
}

class BitcoinScan {
  readonly deposits: Deposit[] = [];
  readonly payments: Payment[] = [];
  readonly consolidationFees = new Map<string, bigint>();
  readonly coins = new Map<string, bigint>();
  /** The UTXOs that were left at a former bridge address (vault) when the next one began to take deposits. */
  readonly #formerVaultCoins = new Set<string>();
  #vaultScript: Bytes;
  readonly #unswept: UnsweptScan;
  /** The payments that claim to refund a deposit, with its id and with what has left the reserves. */
  readonly #claims = new Map<Payment, { readonly id: string; readonly outflow: bigint }>();

  constructor(vaultScript: Bytes, addresses: NamedAddresses) {
    this.#vaultScript = vaultScript;
    this.#unswept = new UnsweptScan(addresses);
  }

  addBlock(block: BitcoinBlock): void {
    const { height } = block;
    const [coinbase, ...transactions] = transactionsOf(block);
    if (coinbase) this.#unswept.add(coinbase, height, undefined);
    for (const transaction of transactions) {
      const isPayout = transaction.inputs.some(({ txid, index }) => this.coins.has(`${txid}:${index}`));
      if (isPayout) this.#spend(transaction, height);
      this.#receive(transaction, height, isPayout);
      this.#unswept.add(transaction, height, this.#vaultScript);
    }
  }

  /** A deposit without an account and its one refund cancel out. Any other refund stays a payment, for no withdrawal. */
  result(): BitcoinSide {
    const { unspent, taken } = this.#unswept;
    const deposits = new Map(this.deposits.map((deposit) => [deposit.id, deposit]));
    const [payments, refunds] = [new Set(this.payments), [...this.#unswept.refunds]];
    for (const [payment, { id, outflow }] of this.#claims) {
      const deposit = deposits.get(id);
      if (deposit?.to !== "" || outflow > deposit.satoshis) continue;
      deposits.delete(id);
      payments.delete(payment);
      refunds.push({ id, script: payment.script, height: payment.height });
    }
    return {
      ...{ deposits: [...deposits.values()], payments: [...payments], consolidationFees: this.consolidationFees },
      ...{ held: sumOf(this.coins.values()), vaultScript: this.#vaultScript },
      ...{ unswept: [...unspent.values()], taken, refunds },
    };
  }

  #receive(transaction: BitcoinTransaction, height: number, isPayout: boolean): void {
    const { id, outputs } = transaction;
    let satoshis: bigint | undefined;
    for (const [index, { script, value }] of outputs.entries()) {
      if (!areEqual(script, this.#vaultScript)) continue;
      this.coins.set(`${id}:${index}`, value);
      satoshis = (satoshis ?? 0n) + value;
    }
    if (satoshis === undefined || isPayout) return;
    this.deposits.push({ id, to: namedAccount(transaction), satoshis, height });
  }

  #switchVault(vault: Bytes): void {
    if (areEqual(vault, this.#vaultScript)) return;
    for (const outpoint of this.coins.keys()) this.#formerVaultCoins.add(outpoint);
    this.#vaultScript = vault;
  }

  /** In a payout, the change comes after the payments, and they bear equal shares of the fee. */
  #spend(transaction: BitcoinTransaction, height: number): void {
    const { id, inputs, outputs } = transaction;
    const spent = inputs.map(({ txid, index }) => `${txid}:${index}`).filter((outpoint) => this.coins.has(outpoint));
    const inputSum = sumOf(spent.map((outpoint) => this.coins.get(outpoint) as bigint));
    for (const outpoint of spent) this.coins.delete(outpoint);
    if (spent.some((outpoint) => !this.#formerVaultCoins.has(outpoint)))
      this.#switchVault(vaultMoveIn(transaction)?.script ?? this.#vaultScript);
    // A child (CPFP) gives the vault its coin back whole. Its fee and its other output are from the operator's coins.
    const back = outputs.at(-1);
    if (spent.length < inputs.length && back?.value === inputSum && areEqual(back.script, this.#vaultScript)) return;
    const paymentOutputs = [...outputs.entries()].filter(
      ([, { script, value }]) => script[0] !== OP_RETURN || value > 0n,
    );
    const hasChange = areEqual(paymentOutputs.at(-1)?.[1].script ?? new Uint8Array(), this.#vaultScript);
    // Change below the dust limit is topped up to it, at the payments' expense.
    const changeTopUp = hasChange && paymentOutputs.at(-1)?.[1].value === DUST ? DUST : 0n;
    if (hasChange) paymentOutputs.pop();
    // The fee is known only if all inputs are the bridge's.
    const fee = spent.length === inputs.length ? inputSum - sumOf(outputs.map(({ value }) => value)) : 0n;
    const count = BigInt(paymentOutputs.length);
    const tag = payoutTagIn(transaction);
    const taggedNumbers = tag && { numbers: [Number(tag.first), Number(tag.first) + tag.detail] as const };
    // A spend without payments is a consolidation. Its tag has the number and fingerprint of its withdrawal.
    const consolidationKey = tag && count === 0n && `${tag.first} ${tag.detail}`;
    if (consolidationKey)
      this.consolidationFees.set(consolidationKey, (this.consolidationFees.get(consolidationKey) ?? 0n) + fee);
    for (const [index, { script, value }] of paymentOutputs) {
      const minTotalFee = hasChange ? fee : fee > DUST ? fee - DUST : 0n;
      const fees = { minFee: minTotalFee / count, maxFee: (fee + changeTopUp) / count };
      this.payments.push({
        outpoint: `${id}:${index}`,
        script: toHex(script),
        satoshis: value,
        height,
        ...fees,
        ...taggedNumbers,
      });
      const deposit = count === 1n && refundedBy(transaction);
      if (deposit) this.#claims.set(this.payments.at(-1) as Payment, { id: deposit, outflow: value + fee });
    }
  }
}

const sumOf = (amounts: Iterable<bigint>): bigint => [...amounts].reduce((sum, amount) => sum + amount, 0n);
