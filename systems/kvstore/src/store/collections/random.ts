/**
 * Picks random members for commands such as SPOP. The logged command carries a seed, so that every replica picks the
 * same ones. The members that follow from a seed must therefore never change.
 */

import { INCONSISTENT_COLLECTION } from "../../errors.ts";
import type { Member, ReadableMembers } from "./members.ts";

/** Returns a number in [0, 1). */
export type RandomSource = () => number;

export const newSeed = (): string => String(Math.floor(Math.random() * 2 ** 32));

/** The generator known as mulberry32; two of its 32-bit outputs make one 53-bit fraction. */
export function randomSourceFrom(seed: Buffer): RandomSource {
  let state = Number(seed.toString("latin1")) | 0;
  const next = (): number => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return (mixed ^ (mixed >>> 14)) >>> 0;
  };
  return () => ((next() >>> 5) * 2 ** 26 + (next() >>> 6)) / 2 ** 53;
}

/** When more than one in this many members is wanted, reading all of them is cheaper. */
const READ_ALL_RATIO = 16;
const MAX_PICKS_PER_MEMBER = 64;

/** Picks `count` different members, or all if there are fewer. Negative: that many members, with repetitions. */
export function pickRandom(members: ReadableMembers, count: number, random: RandomSource): readonly Member[] {
  if (members.size === 0 || count === 0) return [];
  if (count >= members.size) return [...members.all()];
  const isMany = Math.abs(count) * READ_ALL_RATIO > members.size;
  if (count < 0)
    return pickWithRepeats(-count, isMany ? picker([...members.all()], random) : () => members.randomMember(random()));
  return isMany ? pickByShuffle([...members.all()], count, random) : pickDistinct(members, count, random);
}

const picker = (list: readonly Member[], random: RandomSource) => (): Member | undefined =>
  list[Math.floor(random() * list.length)];

const pickWithRepeats = (count: number, pick: () => Member | undefined): Member[] =>
  Array.from({ length: count }, () => existing(pick()));

function existing(member: Member | undefined): Member {
  if (!member) throw INCONSISTENT_COLLECTION;
  return member;
}

function pickByShuffle(list: Member[], count: number, random: RandomSource): Member[] {
  if (list.length < count) throw INCONSISTENT_COLLECTION;
  for (let i = 0; i < count; i++) {
    const other = i + Math.floor(random() * (list.length - i));
    [list[i], list[other]] = [list[other] as Member, list[i] as Member];
  }
  return list.slice(0, count);
}

function pickDistinct(members: ReadableMembers, count: number, random: RandomSource): Member[] {
  const found = new Map<string, Member>();
  for (let picks = 0; found.size < count; picks++) {
    // The members may be fewer than their count says, or their checksums so close that most are never hit.
    if (picks > MAX_PICKS_PER_MEMBER * count) return pickByShuffle([...members.all()], count, random);
    const member = existing(members.randomMember(random()));
    found.set(member[0].toString("latin1"), member);
  }
  return [...found.values()];
}
