/**
 * Plans the bridge's next Bitcoin transaction, with coin selection and fee: it pays withdrawals, or consolidates UTXOs
 * (a "merge") for one that needs too many inputs. Pure.
 */
import { type Bytes, toHex } from "@coracle/evm";
import type { BitcoinOutput } from "../bitcoin/block.ts";
import { type Coin, type CoinOrder, sumOf } from "./coins.ts";
import { fingerprintOf, type Marker } from "./marker.ts";
import { DUST } from "./payout.ts";
import type { IndexedWithdrawal, Obstacle } from "./queue.ts";

export interface Claim extends IndexedWithdrawal {
  /** What merges for it have cost so far, in satoshis. */
  readonly mergeFees: bigint;
}

export interface PlanRequest extends CoinOrder {
  /** In the order of their numbers. */
  readonly claims: readonly Claim[];
  /** The script that pays the bridge. */
  readonly own: Bytes;
  /** In satoshis per virtual byte. */
  readonly feeRate: number;
  readonly maxInputs: number;
  /** In virtual bytes. Default: that of an input which is signed by its key. */
  readonly inputSize?: number | undefined;
}

/** A transaction without its signatures. */
export interface Unsigned {
  readonly coins: readonly Coin[];
  readonly outputs: readonly BitcoinOutput[];
  readonly marker: Marker;
}

export interface Planned extends Unsigned {
  /** The withdrawals that it pays, or the one for which it merges coins. */
  readonly claims: readonly Claim[];
}

/** Withdrawals that the plan does not name are left for the next one. */
export interface Plan {
  readonly payout: Planned | undefined;
  /** For the oldest withdrawal that needs more coins than one transaction takes. */
  readonly merge: Planned | undefined;
  readonly obstacles: ReadonlyMap<Claim, Obstacle>;
}

/** With all its payments, a payout then weighs a third of the 400,000 units that Bitcoin's nodes relay. */
export const MAX_INPUTS = 500;
export const MAX_PAYMENTS = 100;
/**
 * In virtual bytes, rounded up: a transaction without inputs and outputs, a taproot input signed by its key, and an
 * output without its script.
 */
const SIZES = { frame: 11, input: 58, output: 9 } as const;
export const KEY_INPUT_SIZE: number = SIZES.input;

export const virtualSize = (inputs: number, outputs: readonly { readonly script: Bytes }[]): number =>
  outputs.reduce((sum, { script }) => sum + SIZES.output + script.length, SIZES.frame + SIZES.input * inputs);

const worthOf = ({ satoshis, mergeFees }: Claim): bigint => satoshis - mergeFees;

/** A payment tells its withdrawal's script, and its amount to within `DUST`. `offset` gives the neighbouring amounts. */
const likenessOf = (claim: Claim, offset = 0n): string =>
  `${toHex(claim.script)}/${worthOf(claim) / (DUST + 1n) + offset}`;

export function plan(request: PlanRequest): Plan {
  const prices = new Prices(request);
  const obstacles = new Map<Claim, Obstacle>();
  let merge: Planned | undefined;
  let batch: Batch | undefined;
  // A payment is read as that of the first withdrawal in the payout's range which it fits. So none may pass a like one.
  const passedOver = new Set<string>();
  for (const claim of request.claims) {
    const alone = claim.script.length > 0 ? prices.of([claim]) : undefined;
    if (!alone) obstacles.set(claim, claim.script.length > 0 ? "coins" : "address");
    else if (alone.inputs > request.maxInputs) {
      const own = prices.canMerge(claim, alone) ? prices.merge(claim) : undefined;
      if (!own) obstacles.set(claim, "fee");
      merge ??= own;
    } else if (alone.share > worthOf(claim) - DUST) obstacles.set(claim, "fee");
    else if (![-1n, 0n, 1n].some((offset) => passedOver.has(likenessOf(claim, offset))))
      batch = joined(batch, claim, alone, prices) ?? batch;
    if (batch && batch.claims.at(-1) !== claim) passedOver.add(likenessOf(claim));
  }
  return { payout: batch && prices.payout(batch), merge, obstacles };
}

/** A merge of all these coins, for a withdrawal that can still afford it. */
export const planMerge = (request: Omit<PlanRequest, "claims">, claim: Claim): Planned | undefined =>
  new Prices(request).merge(claim);

interface Price {
  readonly inputs: number;
  /** What is taken from each payment. */
  readonly share: bigint;
  readonly change: bigint;
}

interface Batch extends Price {
  readonly claims: readonly Claim[];
  /** The highest share that all of them accept. */
  readonly maxShare: bigint;
}

/** Shares are equal, so a small withdrawal stays out of a payout in which it would pay for the coins of a large one. */
function joined(batch: Batch | undefined, claim: Claim, alone: Price, prices: Prices): Batch | undefined {
  const claims = [...(batch?.claims ?? []), claim];
  const limits = [2n * alone.share, worthOf(claim) - DUST, ...(batch ? [batch.maxShare] : [])];
  const maxShare = limits.reduce((a, b) => (a < b ? a : b));
  const price = claims.length <= MAX_PAYMENTS ? prices.of(claims) : undefined;
  return price && prices.fits(price) && price.share <= maxShare ? { ...price, claims, maxShare } : undefined;
}

class Prices {
  readonly #request: Omit<PlanRequest, "claims">;
  /** The sum of the first n coins, at index n. */
  readonly #sums = [0n];

  constructor(request: Omit<PlanRequest, "claims">) {
    this.#request = request;
    for (const { satoshis } of request.coins) this.#sums.push((this.#sums.at(-1) as bigint) + satoshis);
  }

  /**
   * Undefined if the bridge has too few coins. There is always change, for the next payout to spend. If too little is
   * left for that, the payments fill it up.
   */
  of(claims: readonly Claim[]): Price | undefined {
    const amount = claims.reduce((sum, claim) => sum + worthOf(claim), 0n);
    const inputs = this.#inputsFor(amount + DUST);
    const rest = (this.#sums[inputs] as bigint) - amount;
    if (rest < 0n) return undefined;
    const change = rest < DUST ? DUST : rest;
    const count = BigInt(claims.length);
    return { inputs, change, share: (this.#fee(inputs, claims) + change - rest + count - 1n) / count };
  }

  fits({ inputs }: Price): boolean {
    return inputs <= this.#request.maxInputs;
  }

  /** Merges can't be taken back, so one is made only if all fees to come leave half of the withdrawal. */
  canMerge(claim: Claim, { inputs, share }: Price): boolean {
    const merges = BigInt(Math.ceil(inputs / (this.#request.maxInputs - 1)));
    return 2n * (merges * this.#fee(1, []) + share) <= worthOf(claim);
  }

  merge(claim: Claim): Planned | undefined {
    const coins = this.#request.coins.slice(0, this.#request.maxInputs);
    const fee = this.#fee(coins.length, []);
    if (2n * fee > worthOf(claim) || sumOf(coins) - fee < DUST) return undefined;
    const outputs = [{ script: this.#request.own, value: sumOf(coins) - fee }];
    return { claims: [claim], coins, outputs, marker: { first: claim.number, detail: fingerprintOf(claim) } };
  }

  payout({ claims, inputs, share, change }: Batch): Planned {
    const [first, last] = [claims[0], claims.at(-1)] as [Claim, Claim];
    const payments = claims.map((claim) => ({ script: claim.script, value: worthOf(claim) - share }));
    return {
      claims,
      coins: this.#request.coins.slice(0, inputs),
      outputs: [...payments, { script: this.#request.own, value: change }],
      marker: { first: first.number, detail: Number(last.number - first.number) },
    };
  }

  #fee(inputs: number, claims: readonly Claim[]): bigint {
    const { own, feeRate, inputSize = KEY_INPUT_SIZE } = this.#request;
    return BigInt(Math.ceil((virtualSize(0, [...claims, { script: own }]) + inputs * inputSize) * feeRate));
  }

  /** How many coins it takes to have this amount; all of them if they are too few. */
  #inputsFor(amount: bigint): number {
    let [low, high] = [this.#request.required, this.#request.coins.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#sums[middle] as bigint) >= amount) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
