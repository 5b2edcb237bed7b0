/** Copies of a chain (copy.ts) without their old blocks, for backups that keep those apart. */
import { decodeBlock } from "../block/block.ts";
import { hashHeader } from "../block/header.ts";
import { areEqual } from "../bytes/bytes.ts";
import { toHex } from "../bytes/hex.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, decodeRlp } from "../rlp/decode.ts";
import { snapshotVerifier } from "../state/verify-snapshot.ts";
import type { BlockId } from "../state/versions.ts";
import type { Bytes, Hash } from "../types.ts";
import type { ChainCopy } from "./copy.ts";
import type { Genesis } from "./genesis.ts";
import { genesisIdOf } from "./genesis-state.ts";
import { rlpItems } from "./import.ts";
import { CopyReader, verifiedReceipts } from "./verify-copy.ts";

export interface PartialCopyOptions {
  /** As in `CopyOptions`. Default: the copy is whole. */
  readonly after?: number | undefined;
  readonly genesis?: Genesis | undefined;
  readonly onBlock?: ((id: BlockId) => void) | undefined;
}

export interface PartialCopy extends BlockId {
  /** If blocks are left out: the hash of the last in hex, and the height of the first if headers follow. */
  readonly gap?: { readonly hash: string; readonly first?: number | undefined } | undefined;
  /** An estimate of the disk that the restored chain takes. */
  readonly diskBytes?: number;
}

/** On the disk, blocks get indexes, and the state its trie. Measured: 2.3 for payments, and 5.5 for plain accounts. */
const BLOCK_GROWTH = 2.5;
const STATE_GROWTH = 6;

/** Like `verifyCopy`, for a copy that was made with `after`. */
export async function verifyPartialCopy(
  chunks: AsyncIterable<Bytes>,
  { after = 0, genesis, onBlock }: PartialCopyOptions,
): Promise<PartialCopy> {
  let gap: { readonly hash: Hash; first?: number } | undefined;
  let growth = BLOCK_GROWTH;
  let diskBytes = 0;
  const id = ({ number, hash }: BlockId): void => {
    if (gap && gap.first === undefined) {
      if (number >= after && !areEqual(hash, gap.hash))
        throw new EvmError("malformed", `Block ${toHex(gap.hash)} must follow in this copy, not ${toHex(hash)}.`);
      gap.first = Number(number) + 1;
    }
    onBlock?.({ number, hash });
  };
  const reader: CopyReader = new CopyReader(
    {
      state(root, block) {
        growth = STATE_GROWTH;
        return snapshotVerifier(root, block);
      },
      id,
      async block({ block: { header } }) {
        if (after === 0 || Number(header.number) !== after + 1) return;
        gap = { hash: header.parentHash };
        reader.skip();
      },
    },
    genesis && genesisIdOf(genesis),
  );
  for await (const item of rlpItems(chunks)) {
    if (!(await reader.take(item))) break;
    diskBytes += Math.ceil(growth * item.length);
  }
  return { ...reader.finish().newest, diskBytes, gap: gap && { hash: toHex(gap.hash), first: gap.first } };
}

/** Checks what `ChainCopy.blockAt` has returned against its header. Returns its hash and its parent's, in hex. */
export function verifyCopiedBlock(item: Bytes): { readonly hash: string; readonly parent: string } {
  const [encoded, receipts, ...rest] = asRlpList(decodeRlp(item));
  if (rest.length > 0) throw new EvmError("malformed", "This item of a copy is not a block with its receipts.");
  const block = decodeBlock(asRlpBytes(encoded));
  verifiedReceipts(block, asRlpBytes(receipts));
  return { hash: toHex(hashHeader(block.header)), parent: toHex(block.header.parentHash) };
}

/** Makes a whole copy from one that has only its `count` newest blocks, and the older ones' items, newest first. */
export async function* completeCopy(
  chunks: AsyncIterable<Bytes>,
  count: number,
  older: AsyncIterable<readonly Bytes[]>,
): AsyncGenerator<Bytes> {
  let blocks = 0;
  for await (const item of rlpItems(chunks)) {
    yield item;
    if (blocks++ === count) for await (const batch of older) yield Buffer.concat(batch);
  }
}

/** The copy's blocks by their heights, with hashes in hex. `encode` may add to each item. */
export function blocksOfCopy(copy: ChainCopy, encode: (item: Bytes, height: number) => Bytes = (item) => item) {
  return {
    oldest: copy.oldest(),
    height: Number(copy.newest.number),
    genesis: toHex(copy.genesis),
    hashAt(height: number): string | undefined {
      const hash = copy.hashAt(height);
      return hash && toHex(hash);
    },
    *blocks(first: number, last: number): Generator<Bytes> {
      for (let height = first; height <= last; height++) yield encode(copy.blockAt(height), height);
    },
  };
}
