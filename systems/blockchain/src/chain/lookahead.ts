/**
 * Validates the next block while the current one is being connected.
 *
 * Blocks are connected one after the other, but most of that time goes to threads that check scripts, and then to the
 * disk. Meanwhile this class looks up the coins that the next block spends, taking the current block's changes into
 * account, and gives its scripts to the threads. The threads thus have work while the current block is written, and the
 * results are ready when the next block's turn comes.
 *
 * The results depend only on the branch of the block's parent, so they stay true whatever else happens. If the parent
 * turns out invalid, nobody asks for them.
 */

import type { Rejection } from "../consensus/rejection.ts";
import { type Block, hashTransactions } from "../primitives/block.ts";
import { hashKey } from "../primitives/hash.ts";
import { inSlices } from "../time-slices.ts";
import type { CoinChanges } from "./coins/changes.ts";
import type { Verdict } from "./rules.ts";
import type { Entry } from "./tree/entry.ts";
import { type ValidatedBlock, type ValidationContext, validateBlock } from "./validate-block.ts";

export interface LookaheadDependencies extends ValidationContext {
  readonly nowSeconds: () => number;
}

interface ConnectingBlock {
  readonly entry: Entry;
  readonly changes: CoinChanges;
}

/** What is known about a block before its turn. */
interface Prevalidated {
  readonly block: Block;
  readonly parent: Entry;
  /** The result of the checks that need no coins. Only a block that passes them is validated further. */
  readonly verdict: Verdict;
  readonly validation: Promise<ValidatedBlock | Rejection> | undefined;
}

const ignore = (): void => undefined;

export class Lookahead {
  readonly #deps: LookaheadDependencies;
  /** Blocks that will be connected soon, by their parents' hashes. The chain's limit on waiting changes bounds them. */
  readonly #expectedByParent = new Map<string, Block>();
  #current: ConnectingBlock | undefined;
  #prevalidated: Prevalidated | undefined;

  constructor(deps: LookaheadDependencies) {
    this.#deps = deps;
  }

  /** Computes in slices what `expect` and `checkBlock` would compute in one step. */
  precompute(block: Block): Promise<void> {
    return inSlices(this.#deps.rules.precheck?.(block) ?? hashTransactions(block));
  }

  /** Announces a block that will be connected soon. Call `forget` afterwards. */
  expect(block: Block): void {
    const parent = hashKey(block.header.previous);
    if (this.#expectedByParent.has(parent)) return;
    this.#expectedByParent.set(parent, block);
    if (this.#current?.entry.key === parent) this.#prevalidate(this.#current, block);
  }

  forget(block: Block): void {
    const parent = hashKey(block.header.previous);
    if (this.#expectedByParent.get(parent) === block) this.#expectedByParent.delete(parent);
  }

  /** Whether a child of the entry will be connected soon. */
  expectsChildOf({ key }: Entry): boolean {
    return this.#expectedByParent.has(key);
  }

  /** Call this when `entry` starts being connected. Its child is then validated against `changes` once announced. */
  begin(entry: Entry, changes: CoinChanges): void {
    this.#current = { entry, changes };
    this.#prevalidated = undefined;
    const block = this.#expectedByParent.get(entry.key);
    if (block) this.#prevalidate(this.#current, block);
  }

  /** Resolves when the coins for the next block have been read. Don't change the coins before. */
  async end(): Promise<void> {
    this.#current = undefined;
    await this.#prevalidated?.validation?.catch(ignore);
  }

  /** The result of `Rules.checkBlock`, reusing an earlier one. */
  checkBlock(block: Block, parent: Entry): Verdict {
    const prevalidated = this.#prevalidatedFor(block, parent);
    return prevalidated ? prevalidated.verdict : this.#deps.rules.checkBlock(block, parent);
  }

  /** The result of `validateBlock`, reusing an earlier one. `parent` must be the tip. */
  validateBlock(block: Block, parent: Entry): Promise<ValidatedBlock | Rejection> {
    return this.#prevalidatedFor(block, parent)?.validation ?? validateBlock(this.#deps, block, parent);
  }

  #prevalidatedFor(block: Block, parent: Entry): Prevalidated | undefined {
    return this.#prevalidated?.block === block && this.#prevalidated.parent === parent ? this.#prevalidated : undefined;
  }

  #prevalidate({ entry: parent, changes }: ConnectingBlock, block: Block): void {
    const { rules, nowSeconds } = this.#deps;
    // Do no work for a block whose header has no valid proof of work.
    if (rules.checkHeader(block.header, parent, nowSeconds())) return;
    const verdict = rules.checkBlock(block, parent);
    const validated = verdict ? undefined : this.#validateBlock(block, parent, changes);
    this.#prevalidated = { block, parent, verdict, validation: validated };
  }

  /** Errors reach whoever asks for the result. They are caught here too, because perhaps nobody asks. */
  #validateBlock(block: Block, parent: Entry, changes: CoinChanges): Promise<ValidatedBlock | Rejection> {
    const validated = validateBlock(this.#deps, block, parent, changes);
    validated.then((result) => ("verdict" in result ? result.verdict.catch(ignore) : undefined)).catch(ignore);
    return validated;
  }
}
