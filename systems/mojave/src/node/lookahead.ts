/**
 * Searches the blocks that a node has not executed yet for the one that handles an overdue forced transaction (one that
 * a user posted on Bitcoin). So a syncing node can tell blocks that merely precede that one from censorship.
 *
 * The hashes of searched blocks are pinned, so sequencers can't show one branch and continue another.
 */
import { areEqual, type Bytes, decodeHeader, EMPTY, type Hash, keccak256, splitRlpList, toHex } from "@coracle/evm";
import { ConflictingChainError, MojaveError } from "../errors.ts";
import type { SealedBlock } from "../feed/protocol.ts";
import { bitcoinReferenceOf } from "../leader/epoch.ts";

/** Limits: 48 days of blocks, and more forced transactions than become due in a week. */
const MAX_BLOCKS = 1n << 22n;
const MAX_FORCED_IDS = 1 << 17;
const PINNED_EVERY = 16n;

interface Position {
  readonly height: bigint;
  readonly hash: Hash;
}

export interface LookaheadOptions {
  readonly head: () => Position;
  /** Throws `invalid` unless the sequencers have sealed this hash. */
  readonly requireSeal: (height: bigint, hash: Hash, seal: Bytes) => void;
}

export class Lookahead {
  readonly #options: LookaheadOptions;
  readonly #pins = new Map<bigint, Hash>();
  /** By forced transaction id, the height of the block that names it. */
  readonly #forcedIds = new Map<string, bigint>();
  #last: Position | undefined;

  constructor(options: LookaheadOptions) {
    this.#options = options;
  }

  readonly isHandledLater = (forcedId: Bytes): boolean =>
    (this.#forcedIds.get(toHex(forcedId)) ?? 0n) > this.#options.head().height;

  /** Resolves with whether a later block names this id. `fetch` returns blocks from a height on, if there are any. */
  async find(forcedId: Bytes, fetch: (from: bigint) => Promise<readonly SealedBlock[]>): Promise<boolean> {
    while (!this.isHandledLater(forcedId)) {
      const end = this.#end();
      if (end.height - this.#options.head().height >= MAX_BLOCKS || this.#forcedIds.size >= MAX_FORCED_IDS)
        return false;
      const blocks = await fetch(end.height + 1n);
      if (blocks.length === 0) return this.isHandledLater(forcedId);
      // Another source may have been quicker.
      if (this.#end().height === end.height) this.#indexBlocks(end, blocks);
    }
    return true;
  }

  /** Throws `ConflictingChainError` if another block was searched at this height. */
  requireSameHash(height: bigint, hash: Hash): void {
    const pinned = this.#pins.get(height);
    if (pinned && !areEqual(pinned, hash))
      throw new ConflictingChainError(
        `The sequencers have signed two blocks ${height}: ${toHex(pinned)} and ${toHex(hash)}.`,
      );
  }

  onBlockAdded(height: bigint, forcedId: Bytes | undefined): void {
    this.#pins.delete(height);
    if (forcedId) this.#forcedIds.delete(toHex(forcedId));
  }

  #end(): Position {
    const head = this.#options.head();
    return this.#last && this.#last.height > head.height ? this.#last : head;
  }

  #indexBlocks(end: Position, blocks: readonly SealedBlock[]): void {
    let last = end;
    const positions = blocks.map(({ block }) => {
      const encoded = splitRlpList(block)[0] ?? EMPTY;
      const header = decodeHeader(encoded);
      if (!areEqual(header.parentHash, last.hash))
        throw new MojaveError("invalid", `Block ${last.height + 1n} has another parent than the block before it.`);
      last = { height: last.height + 1n, hash: keccak256(encoded) };
      return { ...last, forcedId: bitcoinReferenceOf(header).forcedId };
    });
    this.#options.requireSeal(last.height, last.hash, blocks.at(-1)?.seal ?? EMPTY);
    for (const { height, hash, forcedId } of positions) {
      if (forcedId || height % PINNED_EVERY === 0n) this.#pins.set(height, hash);
      if (forcedId) this.#forcedIds.set(toHex(forcedId), height);
    }
    this.#last = last;
  }
}
