/** The votes of one type in one round. */
import type { Hash, Vote } from "./types.ts";
import type { ValidatorSet } from "./validators.ts";

/**
 * A validator that contradicts itself counts for each block it voted for, as in the paper. More than two votes add no
 * information.
 */
const MAX_VOTES_PER_VALIDATOR = 2;

export class VoteSet {
  readonly #weigh: (validator: string) => number;
  readonly #byValidator = new Map<string, Vote[]>();
  readonly #all: Vote[] = [];
  readonly #powers = new Map<Hash | undefined, number>();
  /** Cached, because it is needed several times a second and rarely changes. */
  #bitArray: string | undefined;
  /** The power of all validators that voted, for any block or none. */
  power = 0;

  constructor(weigh: (validator: string) => number) {
    this.#weigh = weigh;
  }

  /** Whether this vote would add anything. Ask this before checking the signature, which costs more. */
  wants(vote: Vote): boolean {
    const known = this.#byValidator.get(vote.validator) ?? [];
    return known.length < MAX_VOTES_PER_VALIDATOR && !known.some(({ hash }) => hash === vote.hash);
  }

  /** Adds a vote whose signature was checked. Returns the earlier vote that it contradicts, if any. */
  add(vote: Vote): Vote | undefined {
    const known = this.#byValidator.get(vote.validator) ?? [];
    const power = this.#weigh(vote.validator);
    if (known.length === 0) this.power += power;
    this.#powers.set(vote.hash, this.powerFor(vote.hash) + power);
    this.#byValidator.set(vote.validator, [...known, vote]);
    this.#all.push(vote);
    this.#bitArray = undefined;
    return known[0];
  }

  powerFor(hash: Hash | undefined): number {
    return this.#powers.get(hash) ?? 0;
  }

  /** The hashes that were voted for. Includes `undefined` if there are votes for no block. */
  get choices(): IterableIterator<Hash | undefined> {
    return this.#powers.keys();
  }

  get all(): readonly Vote[] {
    return this.#all;
  }

  votesFor(hash: Hash): readonly Vote[] {
    return this.#all.filter((vote) => vote.hash === hash);
  }

  /**
   * Returns one digit per member of the set: 1 if it has voted. All votes here belong to one height, so `members` must
   * always be the same.
   */
  bitArray({ members }: ValidatorSet): string {
    this.#bitArray ??= members.map(({ publicKey }) => (this.#byValidator.has(publicKey) ? "1" : "0")).join("");
    return this.#bitArray;
  }
}
