/** Pays withdrawals with one transaction on Bitcoin. Pure: the same input always results in the same bytes. */
import { type Bytes, decodeRlp, encodeRlp, toInteger } from "@coracle/evm";
import { Address, type NETWORK, OutScript, p2tr, Transaction } from "@scure/btc-signer";
import { pubSchnorr } from "@scure/btc-signer/utils.js";
import type { Coin } from "./coins.ts";
import type { Withdrawal } from "./withdrawals.ts";

export interface Payout {
  /** The numbers of the withdrawals that it pays. */
  readonly numbers: readonly bigint[];
  /** The height of the rollup's block that contains the first of them. */
  readonly height: bigint;
  /** The signed transaction. */
  readonly transaction: Bytes;
  /**
   * The coins that it spends, as `ID:INDEX`. Once they are spent, the payout is complete. Empty if another transaction
   * has spent one of them, or Bitcoin has undone one: then it must be planned again.
   */
  readonly spends: readonly string[];
  /** In satoshis per virtual byte. */
  readonly feeRate: number;
}

export interface PayoutRequest {
  readonly withdrawals: readonly Withdrawal[];
  /** In the order in which they are spent. */
  readonly coins: readonly Coin[];
  /** The bridge's private key. */
  readonly key: Bytes;
  readonly network: typeof NETWORK;
  readonly feeRate: number;
}

export type Plan = {
  /** The withdrawals for which the bridge has too few coins. */
  readonly lacking: readonly Withdrawal[];
} & (
  | ({ readonly outcome: "pays"; readonly paid: readonly Withdrawal[] } & Pick<Payout, "transaction" | "spends">)
  /** No withdrawal has a valid address, an amount above its share of the fee, and coins to pay it. */
  | { readonly outcome: "nobody" }
);

interface Target {
  readonly withdrawal: Withdrawal;
  readonly script: Bytes;
}

/** Bitcoin's nodes never relay outputs below this amount, whatever their script. */
export const DUST = 546n;
/**
 * In virtual bytes, rounded up: a transaction without inputs and outputs, a taproot input signed by its key, and an
 * output without its script.
 */
const SIZES = { frame: 11, input: 58, output: 9 } as const;
/** Signals that the transaction may be replaced by one that pays more (BIP 125). */
const REPLACEABLE = 0xfffffffd;

const paymentTo = (key: Bytes, network: typeof NETWORK) => p2tr(pubSchnorr(key), undefined, network);

/** Pays every withdrawal that can be paid. All of them bear an equal share of the fee. */
export function planPayout(request: PayoutRequest): Plan {
  const { withdrawals, coins, key, network, feeRate } = request;
  const own = paymentTo(key, network);
  const lacking: Withdrawal[] = [];
  let targets: Target[] = [];
  let left = sumOf(coins);
  for (const withdrawal of withdrawals) {
    const script = scriptOf(withdrawal.to, network);
    if (!script) continue;
    if (withdrawal.satoshis > left) lacking.push(withdrawal);
    else {
      targets.push({ withdrawal, script });
      left -= withdrawal.satoshis;
    }
  }
  for (;;) {
    const amount = sumOf(targets.map(({ withdrawal }) => withdrawal));
    const chosen = choose(coins, amount);
    const share = feeShare(chosen.length, [own.script, ...targets.map(({ script }) => script)], feeRate);
    const worthwhile = targets.filter(({ withdrawal }) => withdrawal.satoshis - share >= DUST);
    if (worthwhile.length === 0) return { outcome: "nobody", lacking };
    if (worthwhile.length === targets.length) {
      const transaction = signed({ targets, chosen, share, own, key });
      const paid = targets.map(({ withdrawal }) => withdrawal);
      return { outcome: "pays", paid, lacking, transaction, spends: chosen.map(({ outpoint }) => outpoint) };
    }
    // Fewer withdrawals share the fee now, so calculate again.
    targets = worthwhile;
  }
}

/** The share of the fee for each payment. The first script is that of the change. */
function feeShare(inputs: number, scripts: readonly Bytes[], feeRate: number): bigint {
  const outputs = scripts.reduce((sum, { length }) => sum + SIZES.output + length, 0);
  const size = SIZES.frame + SIZES.input * inputs + outputs;
  return BigInt(Math.ceil((size * feeRate) / Math.max(1, scripts.length - 1)));
}

interface Parts {
  readonly targets: readonly Target[];
  readonly chosen: readonly Coin[];
  readonly share: bigint;
  readonly own: ReturnType<typeof paymentTo>;
  readonly key: Bytes;
}

function signed({ targets, chosen, share, own, key }: Parts): Bytes {
  const transaction = new Transaction();
  for (const { outpoint, satoshis } of chosen) {
    const [txid = "", index] = outpoint.split(":");
    const witnessUtxo = { script: own.script, amount: satoshis };
    transaction.addInput({ ...own, txid, index: Number(index), witnessUtxo, sequence: REPLACEABLE });
  }
  for (const { withdrawal, script } of targets) transaction.addOutput({ script, amount: withdrawal.satoshis - share });
  const change = sumOf(chosen) - sumOf(targets.map(({ withdrawal }) => withdrawal));
  if (change >= DUST) transaction.addOutput({ script: own.script, amount: change });
  // Sign without randomness, so that another leader would create exactly the same bytes.
  transaction.sign(key, undefined, new Uint8Array(32));
  transaction.finalize();
  return transaction.extract();
}

const sumOf = (amounts: readonly { readonly satoshis: bigint }[]): bigint =>
  amounts.reduce((sum, { satoshis }) => sum + satoshis, 0n);

/** The first coins until they are sufficient, or all of them. */
function choose(coins: readonly Coin[], amount: bigint): readonly Coin[] {
  let sum = 0n;
  const enough = coins.findIndex(({ satoshis }) => {
    sum += satoshis;
    return sum >= amount;
  });
  return enough < 0 ? coins : coins.slice(0, enough + 1);
}

/** Undefined if the text is not an address of this network. */
export function scriptOf(address: string, network: typeof NETWORK): Bytes | undefined {
  try {
    return OutScript.encode(Address(network).decode(address.trim()));
  } catch {
    return undefined;
  }
}

export const encodePayout = ({ numbers, height, transaction, spends, feeRate }: Payout): Bytes =>
  encodeRlp([
    numbers,
    height,
    transaction,
    spends.map((outpoint) => Buffer.from(outpoint)),
    Math.round(feeRate * 1000),
  ]);

export function decodePayout(bytes: Bytes): Payout {
  const [numbers, height, transaction, spends, feeRate] = decodeRlp(bytes) as [Bytes[], Bytes, Bytes, Bytes[], Bytes];
  return {
    numbers: numbers.map(toInteger),
    height: toInteger(height),
    transaction,
    spends: spends.map((outpoint) => Buffer.from(outpoint).toString()),
    feeRate: Number(toInteger(feeRate)) / 1000,
  };
}
