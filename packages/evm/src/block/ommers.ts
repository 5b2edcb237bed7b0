/** Validates the ommers (uncle blocks) of proof-of-work blocks. */
import { toHex } from "../bytes/hex.ts";
import { EvmError } from "../errors.ts";
import type { ForkSchedule } from "../forks/schedule.ts";
import type { Hash } from "../types.ts";
import type { Block } from "./block.ts";
import { type Header, hashHeader } from "./header.ts";
import { validateHeader } from "./validate.ts";

/** How many generations back an ommer's parent may be. */
const GENERATIONS = 7;

/**
 * Checks the ommers of a block (yellow paper, 11.1): each must branch off the chain at most six blocks back, and must
 * not have been included before. Throws `invalid-block` otherwise. Only blocks from before the merge have ommers.
 */
export function validateOmmers(
  { header, ommers }: Block,
  forks: ForkSchedule,
  blockOf: (hash: Hash) => Block | undefined,
): void {
  if (ommers.length === 0) return;
  if (ommers.length > 2) throw invalid(header, `names ${ommers.length} ommers; at most 2 are allowed`);
  const ancestors = ancestorsOf(header, blockOf);
  const included = new Set(
    [...ancestors.values()]
      .flatMap((block) => [block.header, ...block.ommers])
      .map((known) => toHex(hashHeader(known))),
  );
  for (const ommer of ommers) {
    const parent = ancestors.get(toHex(ommer.parentHash));
    const hash = toHex(hashHeader(ommer));
    if (included.has(hash)) throw invalid(header, `names ommer ${hash}, which the chain has already`);
    // An ommer with the same parent as this block would be its sibling, which only a later block may include.
    if (!parent || toHex(ommer.parentHash) === toHex(header.parentHash))
      throw invalid(header, `names ommer ${hash}, which does not stand beside the last blocks`);
    validateHeader(ommer, parent.header, forks);
    included.add(hash);
  }
}

function ancestorsOf(header: Header, blockOf: (hash: Hash) => Block | undefined): ReadonlyMap<string, Block> {
  const ancestors = new Map<string, Block>();
  for (let hash = header.parentHash, left = GENERATIONS; left > 0; left--) {
    const block = blockOf(hash);
    if (!block) break;
    ancestors.set(toHex(hash), block);
    hash = block.header.parentHash;
  }
  return ancestors;
}

const invalid = ({ number }: Header, why: string) =>
  new EvmError("invalid-block", `Block ${number} is invalid: it ${why}.`);
