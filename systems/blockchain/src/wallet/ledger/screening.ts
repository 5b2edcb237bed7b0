/**
 * Finds in advance, and in slices, the transactions of a block that have nothing to do with a wallet. The ledger
 * follows a block in one step, and can then skip them.
 */
import { hashKey } from "../../primitives/hash.ts";
import { type Transaction, txid } from "../../primitives/transaction.ts";
import { eachSteps, type Steps } from "../../time-slices.ts";

export class Screening {
  readonly #scriptsVersion: () => number;
  readonly #version: number;
  readonly #unrelated = new Set<Transaction>();
  /** Keys of the other transactions' ids. */
  readonly #related = new Set<string>();

  /** `scriptsVersion` must change whenever the wallet gets a script. */
  constructor(scriptsVersion: () => number) {
    this.#scriptsVersion = scriptsVersion;
    this.#version = scriptsVersion();
  }

  /** What spends from a related transaction is related too: the ledger will have that one's coins by then. */
  *screen(transactions: readonly Transaction[], isRelated: (tx: Transaction) => boolean): Steps<void> {
    const related = this.#related;
    const isChild = ({ inputs }: Transaction): boolean =>
      related.size > 0 && inputs.some(({ prevout }) => related.has(hashKey(prevout.hash)));
    yield* eachSteps(transactions, (tx) => {
      if (isRelated(tx) || isChild(tx)) related.add(hashKey(txid(tx)));
      else this.#unrelated.add(tx);
    });
  }

  /** Whether the result still holds once the ledger has this transaction. */
  foresees(key: string): boolean {
    return this.#related.has(key);
  }

  isUnrelated(tx: Transaction): boolean {
    return this.#unrelated.has(tx) && this.#scriptsVersion() === this.#version;
  }
}
