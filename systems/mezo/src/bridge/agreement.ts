/**
 * Decides which locks (deposits of tBTC in the bridge's contract on Ethereum) are minted in a block. This is a pure
 * function of the last votes, so the proposer and all validators that check the block get the same result.
 *
 * Two groups must confirm a lock, each with more than two thirds of its power: validators with the bridge privilege,
 * and all others. So neither the few that run the bridge nor the many others can mint alone.
 */
import type { Lock } from "./client.ts";
import { decodeExtension, factsIn, MAX_LOCKS } from "./extension.ts";

export interface Voter {
  readonly publicKey: string;
  readonly power: number;
}

export interface Votes {
  /** All validators that could vote. */
  readonly voters: readonly Voter[];
  readonly extensions: readonly { readonly validator: Voter; readonly data: Uint8Array }[];
}

/**
 * Returns the locks after number `lastMinted` that both groups confirm, in order, up to the first that one group does
 * not confirm. `isPrivileged` tells whether the validator with this public key has the bridge privilege. If no
 * validator has it, nothing is minted. If all have it, they are the only group.
 */
export function agreedLocks(
  { voters, extensions }: Votes,
  lastMinted: bigint,
  isPrivileged: (publicKey: string) => boolean,
): readonly Lock[] {
  const groups = [true, false].map((privileged) =>
    voters.filter((voter) => isPrivileged(voter.publicKey) === privileged),
  );
  if (groups[0]?.length === 0) return [];
  const locksByVoter = new Map(
    extensions.map(({ validator, data }) => [validator.publicKey, decodeExtension(data) ?? []]),
  );
  const lockSeenBy = (publicKey: string, sequence: bigint): Lock | undefined =>
    locksByVoter.get(publicKey)?.find((lock) => lock.sequence === sequence);

  const agreed: Lock[] = [];
  while (agreed.length < MAX_LOCKS) {
    const sequence = lastMinted + BigInt(agreed.length + 1);
    const votes = voters.map(({ publicKey }) => lockSeenBy(publicKey, sequence));
    const isConfirmed = (lock: Lock): boolean =>
      groups.every((group) => hasTwoThirds(group, ({ publicKey }) => isSame(lockSeenBy(publicKey, sequence), lock)));
    const lock = votes.find((vote) => vote !== undefined && isConfirmed(vote));
    if (!lock) break;
    agreed.push(lock);
  }
  return agreed;
}

/** Returns the facts about the contract that more than two thirds of all validators report. */
export function agreedFacts({ voters, extensions }: Votes): Uint8Array | undefined {
  const reporters = new Map<string, Set<string>>();
  for (const { validator, data } of extensions) {
    const facts = factsIn(data);
    if (!facts) continue;
    const name = Buffer.from(facts).toString("hex");
    reporters.set(name, (reporters.get(name) ?? new Set<string>()).add(validator.publicKey));
  }
  const agreed = [...reporters].find(([, keys]) => hasTwoThirds(voters, ({ publicKey }) => keys.has(publicKey)));
  return agreed && Buffer.from(agreed[0], "hex");
}

/** Whether more than two thirds of a group agree. True for an empty group. */
function hasTwoThirds(group: readonly Voter[], agrees: (voter: Voter) => boolean): boolean {
  const powerOf = (voters: readonly Voter[]) => voters.reduce((sum, { power }) => sum + power, 0);
  return group.length === 0 || powerOf(group.filter(agrees)) * 3 > powerOf(group) * 2;
}

const isSame = (a: Lock | undefined, b: Lock): boolean =>
  a !== undefined && a.amount === b.amount && Buffer.compare(a.recipient, b.recipient) === 0;
