/** Union, intersection and difference of sets. */
import { checkMemberCount } from "./bounds.ts";
import type { ReadableMembers } from "./members.ts";

type Sets = readonly ReadableMembers[];

const sizeOf = (sets: Sets): number => sets.reduce((size, set) => size + set.size, 0);

const idOf = (name: Buffer): string => name.toString("latin1");

export function union(sets: Sets): readonly Buffer[] {
  checkMemberCount(sizeOf(sets));
  const found = new Map<string, Buffer>();
  for (const set of sets) for (const [name] of set.all()) found.set(idOf(name), name);
  return [...found.values()];
}

/** The members of the smallest set that all other sets have too. */
export function* intersection(sets: Sets, mayEndEarly = false): Generator<Buffer> {
  const [smallest, ...others] = [...sets].sort((a, b) => a.size - b.size);
  if (!smallest) return;
  checkMemberCount(smallest.size * Math.max(1, others.length));
  const rest = others.map(membershipTest);
  for (const [name] of smallest.all(mayEndEarly)) if (rest.every((has) => has(name))) yield name;
}

/** The members of the first set that no other set has. */
export function difference([first, ...others]: Sets): readonly Buffer[] {
  if (!first) return [];
  checkMemberCount(first.size * Math.max(1, others.length));
  const rest = others.filter(({ size }) => size > 0).map(membershipTest);
  const found: Buffer[] = [];
  for (const [name] of first.all()) if (!rest.some((has) => has(name))) found.push(name);
  return found;
}

/** Sets of up to this size are read into memory for the lookups. */
const MAX_IN_MEMORY_SIZE = 512;

function membershipTest(set: ReadableMembers): (name: Buffer) => boolean {
  if (set.size > MAX_IN_MEMORY_SIZE) return (name) => set.get(name) !== undefined;
  const ids = new Set([...set.all()].map(([name]) => idOf(name)));
  return (name) => ids.has(idOf(name));
}
