/**
 * Follows the coins at the bridge's addresses that are outside its reserves, for the audit: at accounts' addresses, at
 * vaults that took no deposits at the time, and from coinbases. It shares no code with the bridge's own indexer.
 */
import { areEqual, type Bytes, toHex } from "@coracle/evm";
import type { BitcoinTransaction } from "../bitcoin/block.ts";
import { COVER_ACCOUNT } from "../bridge/deposits/deposits.ts";
import { payoutTagIn, REFUND } from "../bridge/withdrawals/payout-tag.ts";
import { WITHDRAWALS_ADDRESS } from "../bridge/withdrawals/withdrawals.ts";

/** Every address that the bridge has named. */
export interface NamedAddresses {
  readonly vaults: readonly Bytes[];
  /** The account, in hex, whose deposit address has this script. */
  readonly accountAt: (script: Bytes) => string | undefined;
}

export interface OutsideCoin {
  /** `ID:INDEX`. */
  readonly id: string;
  /** Empty if it names no account. */
  readonly to: string;
  readonly satoshis: bigint;
  readonly height: number;
  /** Whether it is at its account's own address. */
  readonly isAtAccount?: boolean;
}

/** A coin for an account that was spent, but neither forwarded nor refunded. `height` is that of the spend. */
export interface TakenCoin extends OutsideCoin {
  readonly by: string;
}

/** A refunded payment's id, and the recipient's script in hex. */
export interface SeenRefund {
  readonly id: string;
  readonly script: string;
  /** Of the refund's block. */
  readonly height: number;
}

/** OP_RETURN, and a push of 20 bytes. */
const ACCOUNT = /^0x6a14[0-9a-f]{40}$/;

/** Empty if the transaction names no account, or several. */
export function namedAccount({ outputs }: BitcoinTransaction): string {
  const [script, ...others] = outputs.map(({ script }) => toHex(script)).filter((script) => ACCOUNT.test(script));
  return script && others.length === 0 ? `0x${script.slice(-40)}` : "";
}

/** A donation that covers a shortfall is minted to the withdrawal contract, which no coin ever leaves. */
export const recipientOf = (named: string): string =>
  named === toHex(COVER_ACCOUNT) ? toHex(WITHDRAWALS_ADDRESS) : named;

export class UnsweptScan {
  readonly unspent = new Map<string, OutsideCoin>();
  readonly taken: TakenCoin[] = [];
  readonly refunds: SeenRefund[] = [];
  readonly #addresses: NamedAddresses;

  constructor(addresses: NamedAddresses) {
    this.#addresses = addresses;
  }

  /** `vaultScript` takes deposits after this transaction. It is undefined for a coinbase, which makes none. */
  add(transaction: BitcoinTransaction, height: number, vaultScript: Bytes | undefined): void {
    for (const { txid, index } of transaction.inputs) {
      const coin = this.unspent.get(`${txid}:${index}`);
      if (coin) this.#spend(coin, transaction, height);
    }
    for (const [index, { script, value: satoshis }] of transaction.outputs.entries()) {
      if (vaultScript && areEqual(script, vaultScript)) continue;
      const named = () => (vaultScript ? namedAccount(transaction) : "");
      const isAtAccount = !this.#isVault(script);
      const to = isAtAccount ? this.#addresses.accountAt(script) : named();
      const id = `${transaction.id}:${index}`;
      if (to !== undefined) this.unspent.set(id, { id, to, satoshis, height, isAtAccount });
    }
  }

  #spend(coin: OutsideCoin, transaction: BitcoinTransaction, height: number): void {
    this.unspent.delete(coin.id);
    const [first, ...others] = transaction.outputs;
    const output = transaction.inputs.length === 1 && others.every(({ value }) => value === 0n) ? first : undefined;
    const isMostOfIt = output !== undefined && 2n * output.value >= coin.satoshis;
    const isForAccount = recipientOf(namedAccount(transaction)) === recipientOf(coin.to);
    const isFeeAllowed = isMostOfIt && (!coin.isAtAccount || 10n * output.value >= 9n * coin.satoshis);
    if (isFeeAllowed && this.#isVault(output.script) && isForAccount) return;
    if (isMostOfIt && payoutTagIn(transaction)?.first === REFUND)
      this.refunds.push({ id: coin.id, script: toHex(output.script), height });
    else if (coin.to) this.taken.push({ ...coin, by: transaction.id, height });
    else this.refunds.push({ id: coin.id, script: "", height });
  }

  #isVault(script: Bytes): boolean {
    return this.#addresses.vaults.some((vault) => areEqual(vault, script));
  }
}
