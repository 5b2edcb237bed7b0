/**
 * The old mining rewards of a wallet. A miner gets one with each block, millions in a few years, so they stay in the
 * chain's `RewardIndex`. For each mining address, the wallet knows only which numbers of that index are its own.
 *
 * Invariants, which `TxStore` and `reward-sync.ts` keep:
 * 1. An old reward is on the active chain, and mature.
 * 2. If a transaction of the wallet spends it, it is "loaded": the `TxStore` has it like any other transaction. So all
 *    that are not loaded are unspent, and their sum is a difference of two totals.
 * 3. Any other is read anew each time, and must not be changed.
 */
import { bisect } from "../../bisect.ts";
import type { Reward, RewardIndex } from "../../chain/reward-types.ts";
import { limits } from "../../limits/limits.ts";
import { hashFromKey, hashKey } from "../../primitives/hash.ts";
import { WalletError } from "../../wallet-error.ts";
import type { OwnedScript } from "../keys/key-pool.ts";
import { type OwnCoin, outpointAt, rewardTxOf, type WalletTx } from "./wallet-tx.ts";

/**
 * Coin selection sees this many old rewards of an address: more than fit into one standard transaction.
 * @limit blockchain: old mining rewards per address that coin selection considers, oldest first | the remaining rewards
 * still count in the balance. To spend one, specify it as an input
 */
export const MAX_CANDIDATES = 2_000;

export interface RewardQuery {
  readonly minHeight?: number;
  readonly maxHeight?: number;
  readonly isWanted?: ((owner: OwnedScript) => boolean) | undefined;
}

/** The rewards of one script with the numbers from `from` to below `to`. None is above `height`. */
interface Run {
  readonly owner: OwnedScript;
  from: number;
  to: number;
  height: number;
  lastFound?: number;
  readonly loaded: Map<number, WalletTx>;
}

type Part = { readonly run: Run; readonly from: number; readonly to: number };

const keyOf = ({ script }: OwnedScript): string => hashKey(script);

export const rewardCoin = (wtx: WalletTx): OwnCoin => {
  const credit = wtx.credits[0]!;
  return { outpoint: outpointAt(wtx, credit.vout), wtx, credit };
};

export class OldRewards {
  readonly #index: RewardIndex | undefined;
  readonly #runs = new Map<string, Run>();
  readonly #loaded = new Set<WalletTx>();

  /** Without an index, no reward is ever old. */
  constructor(index: RewardIndex | undefined) {
    this.#index = index;
  }

  /** No old reward is in a later block. */
  get height(): number {
    return [...this.#runs.values()].reduce((max, { height }) => Math.max(max, height), 0);
  }

  get loadedCount(): number {
    return this.#loaded.size;
  }

  /** Loaded ones count too. */
  count(query: RewardQuery = {}): number {
    return this.#parts(query).reduce((sum, { from, to }) => sum + to - from, 0);
  }

  has(owner: OwnedScript): boolean {
    return this.#runs.has(keyOf(owner));
  }

  isLoaded(wtx: WalletTx): boolean {
    return this.#loaded.has(wtx);
  }

  /** The first reward of each script. */
  firsts(): WalletTx[] {
    return this.#parts({}).map(({ run, from }) => this.#wtxAt(run, from));
  }

  /**
   * Before a wallet reads its history: takes the script's indexed rewards between these heights. Returns the height up
   * to which it has them all, or undefined if it has none.
   */
  open(owner: OwnedScript, minHeight: number, maxHeight: number): number | undefined {
    const end = this.#index?.endOf(owner.script);
    if (!end) return undefined;
    const height = Math.min(maxHeight, end.height);
    const all: Run = { owner, from: 0, to: end.count, height: end.height, loaded: new Map() };
    const [from, to] = [this.#numberFrom(all, minHeight), this.#numberFrom(all, height + 1)];
    // Several descriptors may have the script, each with its own birthday.
    const known = this.#runs.get(keyOf(owner));
    if (known) known.from = Math.min(known.from, from);
    else if (from < to) this.#runs.set(keyOf(owner), { ...all, from, to, height });
    return this.#runs.get(keyOf(owner))?.height;
  }

  /**
   * Takes over the next rewards of `oldest`'s script, up to this height, and returns those that need not be loaded. It
   * stops at one that `wtxOf` lacks, since the wallet would not know whether that was spent.
   */
  takeOver(
    oldest: WalletTx,
    maxHeight: number,
    wtxOf: (key: string) => WalletTx | undefined,
    isSpent: (wtx: WalletTx) => boolean,
  ): WalletTx[] {
    const { owner } = oldest.credits[0]!;
    const end = this.#index?.endOf(owner.script);
    if (!end || !oldest.block) return [];
    const all: Run = { owner, from: 0, to: end.count, height: end.height, loaded: new Map() };
    const from = this.#numberFrom(all, oldest.block.height);
    const run = this.#runs.get(keyOf(owner)) ?? { ...all, from, to: from, height: 0 };
    // Read first: if the disk fails, nothing has changed.
    const length = Math.max(0, this.#numberFrom(all, maxHeight + 1) - run.to);
    const wtxs = Array.from({ length }, (_, i) => wtxOf(hashKey(this.#at(run, run.to + i).txid)));
    const unspent: WalletTx[] = [];
    for (const wtx of wtxs) {
      if (!wtx?.block) break;
      if (isSpent(wtx)) this.#markLoaded(run, run.to, wtx);
      else unspent.push(wtx);
      run.to++;
      run.height = wtx.block.height;
    }
    if (run.from < run.to) this.#runs.set(keyOf(owner), run);
    return unspent;
  }

  /** Gives up the rewards above this height. The caller must have read them. */
  truncate(height: number): void {
    for (const [key, run] of this.#runs) {
      run.to = this.#numberFrom(run, height + 1);
      run.height = Math.min(run.height, height);
      for (const [number, wtx] of run.loaded)
        if (number >= run.to && run.loaded.delete(number)) this.#loaded.delete(wtx);
      if (run.from === run.to) this.#runs.delete(key);
    }
  }

  /** By the `hashKey` of its id. */
  find(key: string): WalletTx | undefined {
    const found = this.#locate(key);
    return found && this.#wtxAt(...found);
  }

  /** As `find`, for a caller that keeps the reward from now on. */
  load(key: string): WalletTx | undefined {
    const found = this.#locate(key);
    return found && this.#markLoaded(...found, this.#wtxAt(...found));
  }

  /** For each script, the value of the rewards that are not loaded. */
  balances(maxHeight = Number.POSITIVE_INFINITY): { readonly owner: OwnedScript; readonly value: number }[] {
    return this.#parts({ maxHeight }).map(({ run, from, to }) => {
      let value = this.#valueOf({ run, from, to });
      for (const [number, { credits }] of run.loaded) if (number < to) value -= credits[0]!.value;
      return { owner: run.owner, value };
    });
  }

  /** For each script, the value of its rewards, spent or not, and the height of the newest. */
  totals(maxHeight: number): { readonly owner: OwnedScript; readonly value: number; readonly height: number }[] {
    return this.#parts({ maxHeight }).map((part) => ({
      owner: part.run.owner,
      value: this.#valueOf(part),
      height: this.#at(part.run, part.to - 1).height,
    }));
  }

  /** The coins for coin selection: the oldest that are neither loaded, worthless nor locked. They are worth most. */
  *candidates(minHeight: number, locked: ReadonlySet<string>): Iterable<OwnCoin> {
    for (const { run, from, to } of this.#parts({ minHeight }))
      for (let number = from, left = MAX_CANDIDATES; number < to && left > 0; number++) {
        if (run.loaded.has(number)) continue;
        const reward = this.#at(run, number);
        const coin = rewardCoin(rewardTxOf(reward, run.owner));
        // Once the subsidy has ended, millions in a row are worth nothing.
        if (reward.value === 0) number = bisect(number, to, (later) => this.#at(run, later).total > reward.total) - 1;
        else if (!locked.has(coin.outpoint)) {
          left--;
          yield coin;
        }
      }
  }

  /** Throws `bad-argument` if a list of all these rewards would not fit into memory. */
  requireListable(query: RewardQuery): void {
    requireListable(this.count(query));
  }

  /** Includes loaded ones. Throws `bad-argument` once it has yielded as many as a list may have. */
  *newestFirst(query: RewardQuery): Generator<WalletTx, undefined> {
    const cursors = this.#parts(query).map((part) => ({ ...part, wtx: this.#wtxAt(part.run, part.to - 1) }));
    for (let count = 1; cursors.length > 0; count++) {
      requireListable(count);
      const newest = cursors.reduce((a, b) => (b.wtx.block!.height > a.wtx.block!.height ? b : a));
      yield newest.wtx;
      if (--newest.to === newest.from) cursors.splice(cursors.indexOf(newest), 1);
      else newest.wtx = this.#wtxAt(newest.run, newest.to - 1);
    }
  }

  /** The parts of the runs that match, without empty ones. */
  #parts({ minHeight = 0, maxHeight = Number.POSITIVE_INFINITY, isWanted }: RewardQuery): Part[] {
    return [...this.#runs.values()]
      .filter(({ owner }) => isWanted?.(owner) ?? true)
      .map((run) => ({ run, from: this.#numberFrom(run, minHeight), to: this.#numberFrom(run, maxHeight + 1) }))
      .filter(({ from, to }) => from < to);
  }

  #valueOf({ run, from, to }: Part): number {
    const first = this.#at(run, from);
    return this.#at(run, to - 1).total - first.total + first.value;
  }

  #locate(key: string): [run: Run, number: number] | undefined {
    const height = this.#runs.size > 0 ? this.#index?.heightOf(hashFromKey(key)) : undefined;
    if (height === undefined) return undefined;
    for (const run of this.#runs.values()) {
      // A list asks for one reward after the other, and a search would take twenty reads for each.
      const next = (run.lastFound ?? Number.NEGATIVE_INFINITY) + 1;
      const isNext = next >= run.from && next < run.to && this.#at(run, next).height === height;
      const number = isNext ? next : this.#numberFrom(run, height);
      if (number >= run.to || hashKey(this.#at(run, number).txid) !== key) continue;
      run.lastFound = number;
      return [run, number];
    }
    return undefined;
  }

  /** The number of the run's first reward at this height or above, or else its end. */
  #numberFrom(run: Run, height: number): number {
    if (height <= 0) return run.from;
    if (height > run.height) return run.to;
    return bisect(run.from, run.to, (number) => this.#at(run, number).height >= height);
  }

  #at({ owner }: Run, number: number): Reward {
    return this.#index!.at(owner.script, number);
  }

  #wtxAt(run: Run, number: number): WalletTx {
    return run.loaded.get(number) ?? rewardTxOf(this.#at(run, number), run.owner);
  }

  #markLoaded(run: Run, number: number, wtx: WalletTx): WalletTx {
    run.loaded.set(number, wtx);
    this.#loaded.add(wtx);
    return wtx;
  }
}

function requireListable(count: number): void {
  if (count <= limits.listedRewards) return;
  throw new WalletError(
    "bad-argument",
    `This needs more than ${limits.listedRewards} old mining rewards in memory at once. Ask for a range of ` +
      "confirmations, for newer transactions, or for other addresses",
  );
}
