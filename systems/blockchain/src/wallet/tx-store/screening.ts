/**
 * Pre-filters a block: finds the transactions that are irrelevant to a wallet, yielding to the event loop in between.
 * The wallet must apply a block without yielding, and can then skip them.
 */
import { hashKey } from "../../primitives/hash.ts";
import { type Transaction, txid } from "../../primitives/transaction.ts";
import { eachSteps, type Steps } from "../../time-slices.ts";

export class Screening {
  readonly #scriptsVersion: () => number;
  readonly #version: number;
  readonly #unrelated = new Set<Transaction>();
  /** The ids (`hashKey`) of the transactions that may be relevant. */
  readonly #related = new Set<string>();

  /** `scriptsVersion` must change whenever the wallet gets a script. */
  constructor(scriptsVersion: () => number) {
    this.#scriptsVersion = scriptsVersion;
    this.#version = scriptsVersion();
  }

  /** Children of a related transaction are related too: the wallet will have their parent's coins by then. */
  *screen(transactions: readonly Transaction[], isRelated: (tx: Transaction) => boolean): Steps<void> {
    const related = this.#related;
    const isChild = ({ inputs }: Transaction): boolean =>
      related.size > 0 && inputs.some(({ prevout }) => related.has(hashKey(prevout.hash)));
    yield* eachSteps(transactions, (tx) => {
      if (isRelated(tx) || isChild(tx)) related.add(hashKey(txid(tx)));
      else this.#unrelated.add(tx);
    });
  }

  /** Whether this transaction was found to be related. If the wallet adds any other, the screening is out of date. */
  isRelated(key: string): boolean {
    return this.#related.has(key);
  }

  isUnrelated(tx: Transaction): boolean {
    return this.#unrelated.has(tx) && this.#scriptsVersion() === this.#version;
  }
}
