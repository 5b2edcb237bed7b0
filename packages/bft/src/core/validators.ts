/**
 * The validators, their power, and the choice of the proposer. Proposers rotate by weight, as in CometBFT: in each turn
 * every validator's priority grows by its power, then the one with the highest priority proposes and loses the total
 * power. Priorities are part of the set's hash, so a node that joins with a snapshot continues the same rotation.
 */
import { BftError } from "../errors.ts";

export interface Validator {
  /** ed25519, 64 hex digits. */
  readonly publicKey: string;
  /** A whole number, at least 0. In an update, 0 removes the validator. */
  readonly power: number;
}

interface PrioritizedValidator extends Validator {
  readonly priority: number;
}

/** Invariants: sorted by key, no duplicate keys, every power above 0, and at least one member. */
export interface ValidatorSet {
  readonly members: readonly PrioritizedValidator[];
  readonly total: number;
}

/** Keeps every sum of priorities below 2^53. */
const MAX_TOTAL_POWER = 2 ** 38;
export const MAX_VALIDATORS = 1000;

export const hasTwoThirds = (power: number, total: number): boolean => power * 3 > total * 2;
export const hasOneThird = (power: number, total: number): boolean => power * 3 > total;

export const powerOf = (set: ValidatorSet, publicKey: string): number =>
  set.members.find((member) => member.publicKey === publicKey)?.power ?? 0;

/** Throws BftError `invalid` if the set can't decide anything. */
export function createValidators(validators: readonly Validator[]): ValidatorSet {
  return withUpdates({ members: [], total: 0 }, validators);
}

/**
 * Returns the set after `updates`. New validators start behind the others, so that nobody gains a turn by leaving and
 * coming back.
 */
export function withUpdates(set: ValidatorSet, updates: readonly Validator[]): ValidatorSet {
  if (updates.length === 0) return set;
  const members = new Map(set.members.map((member) => [member.publicKey, member]));
  const changed = new Map(updates.map((update) => [update.publicKey, update]));
  if (changed.size < updates.length) throw new BftError("invalid", "a validator is named twice in one update");
  const powers = new Map([...members, ...changed].map(([key, { power }]) => [key, power]));
  const total = sum([...powers.values()]);
  for (const { publicKey, power } of updates) {
    if (!/^[0-9a-f]{64}$/.test(publicKey) || !Number.isSafeInteger(power) || power < 0)
      throw new BftError(
        "invalid",
        `"${publicKey}" with power ${power} is not a validator: give 64 hex digits, and a whole number`,
      );
    // As in CometBFT, a new validator begins at -1.125 times the total power.
    const priority = members.get(publicKey)?.priority ?? -Math.floor(total * 1.125);
    if (power === 0) members.delete(publicKey);
    else members.set(publicKey, { publicKey, power, priority });
  }
  if (members.size === 0 || members.size > MAX_VALIDATORS || total > MAX_TOTAL_POWER)
    throw new BftError(
      "invalid",
      `${members.size} validators with power ${total} can't agree: keep 1 to ${MAX_VALIDATORS}, and at most ${MAX_TOTAL_POWER}`,
    );
  const sorted = [...members.values()].sort((a, b) => (a.publicKey < b.publicKey ? -1 : 1));
  return { members: rescalePriorities(sorted, total), total };
}

/**
 * Centres priorities around 0 and limits their range to twice the total power. Otherwise a validator that lost its
 * power could remain the proposer for thousands of blocks.
 */
function rescalePriorities(members: readonly PrioritizedValidator[], total: number): PrioritizedValidator[] {
  const priorities = members.map(({ priority }) => priority);
  const ratio = Math.max(1, Math.ceil((Math.max(...priorities) - Math.min(...priorities)) / (2 * total)));
  const scaled = priorities.map((priority) => Math.trunc(priority / ratio));
  const mean = Math.floor(sum(scaled) / members.length);
  return members.map((member, i) => ({ ...member, priority: (scaled[i] as number) - mean }));
}

/** Takes one turn of the rotation. */
export function rotate(set: ValidatorSet): { readonly set: ValidatorSet; readonly proposer: string } {
  const grown = set.members.map((member) => ({ ...member, priority: member.priority + member.power }));
  const first = grown.reduce((best, member) => (member.priority > best.priority ? member : best));
  first.priority -= set.total;
  return { set: { members: grown, total: set.total }, proposer: first.publicKey };
}

/** The proposers of one height. Each is calculated only once. */
export class ProposerRotation {
  #next: ValidatorSet;
  readonly #proposers: string[] = [];

  constructor(set: ValidatorSet) {
    this.#next = set;
  }

  proposerOf(round: number): string {
    while (this.#proposers.length <= round) {
      const { set, proposer } = rotate(this.#next);
      this.#next = set;
      this.#proposers.push(proposer);
    }
    return this.#proposers[round] as string;
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, number) => all + number, 0);
