/** What members of a chain compare. A block's hash covers all earlier blocks and the root of its state. */
import { damageIn, type MemberDigest } from "@coracle/base/integrity";
import type { ChainReader } from "../backend.ts";
import { toHex } from "../bytes/hex.ts";

/** Members that are up to some thousand blocks apart still have a height in common. */
const STEPS = [1, 16, 256];
const HEIGHTS_PER_STEP = 16;

/** Newest first. Empty if damage keeps them from being read. */
export function digestsOf(chain: Pick<ChainReader, "hashAt">, member: string, newest: number): MemberDigest[] {
  const heights = STEPS.flatMap((step) =>
    Array.from({ length: HEIGHTS_PER_STEP }, (_, back) => (Math.floor(newest / step) - back) * step),
  );
  try {
    // That the genesis is the same says nothing about a chain that has grown.
    return [...new Set(heights)]
      .filter((index) => index > 0 || index === newest)
      .flatMap((index) => {
        const hash = chain.hashAt(BigInt(index));
        return hash ? [{ member, index, digest: toHex(hash) }] : [];
      });
  } catch (error) {
    if (damageIn(error)) return [];
    throw error;
  }
}
