/** Union, intersection and difference of sets. */
import { checkMemberCount } from "./bounds.ts";
import type { ReadableMembers } from "./members.ts";
import { commonMembers, expectWalks, ownMembers } from "./members-join.ts";

type Sets = readonly ReadableMembers[];

const sizeOf = (sets: Sets): number => sets.reduce((size, set) => size + set.size, 0);

const idOf = (name: Buffer): string => name.toString("latin1");

export function union(sets: Sets): readonly Buffer[] {
  checkMemberCount(sizeOf(sets));
  expectWalks(sets);
  const found = new Map<string, Buffer>();
  for (const set of sets) for (const [name] of set.all()) found.set(idOf(name), name);
  return [...found.values()];
}

/** The members of the smallest set that all other sets have too. */
export function* intersection(sets: Sets, mayEndEarly = false): Generator<Buffer> {
  const [smallest, ...others] = [...sets].sort((a, b) => a.size - b.size);
  if (!smallest) return;
  checkMemberCount(smallest.size * Math.max(1, others.length));
  for (const [name] of commonMembers(smallest, others, mayEndEarly)) yield name;
}

/** The members of the first set that no other set has. */
export function difference([first, ...others]: Sets): readonly Buffer[] {
  if (!first) return [];
  checkMemberCount(first.size * Math.max(1, others.length));
  return Array.from(
    ownMembers(
      first,
      others.filter(({ size }) => size > 0),
    ),
    ([name]) => name,
  );
}
