/** The block feed's messages between a node and the peer that it syncs from: RLP, in requests over `@coracle/wire`. */
import { type Bytes, decodeRlp, encodeRlp, type Hash, type Rlp, toHex, toInteger } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { rlpReaders } from "../rlp.ts";
import type { Finality } from "../settlement/finality.ts";
import type { SubmitResult } from "./source.ts";
import type { PendingResponse } from "./waiting.ts";

export const PROTOCOL = "mojave-feed/1";
/** The peer id of every server ("source"). Blocks are trusted for the sequencers' signatures ("seals") alone. */
export const SOURCE = "source";

export interface FeedNetwork {
  readonly chainId: bigint;
  readonly genesisHash: Hash;
}

/** The name of the network. Both sides must send the same one before they exchange anything else. */
export const networkName = ({ chainId, genesisHash }: FeedNetwork): string =>
  `chain ${chainId} that begins with ${toHex(genesisHash)}`;

/**
 * The requests:
 * - `blocks`: blocks from a height on. Answered at once if the source has any, else when one comes, and after a
 *   second at the latest.
 * - `submit`: sends transactions.
 * - `waiting`: transactions that wait for a block, from the number in the last answer on. Answered within 15 seconds.
 * - `copy`: the whole chain, as a stream.
 * - `seals`: the seals of blocks that came with a copy.
 * - `finality`: how far the blocks are on Bitcoin. Nothing proves the answer; `verify-l1` asks Bitcoin itself.
 * - `tip`: the lowest tip to suggest to wallets.
 * - `deposits`: a request for a deposit address, passed on to a sequencer (`deposits/relay.ts`).
 */
export const methods = {
  blocks: "blocks",
  submit: "submit",
  waiting: "waiting",
  copy: "copy",
  seals: "seals",
  finality: "finality",
  tip: "tip",
  deposits: "deposits",
} as const;

/** A source answers within this time, even if it has nothing new. After a longer silence it counts as gone. */
export const BLOCKS_POLL_MS = 1000;
/** The same for pending transactions. It is longer, since they come less often than blocks. */
export const PENDING_POLL_MS = 15_000;
/** Maximum number of transactions per request. */
export const MAX_SUBMITTED = 1000;
/** Maximum size of a request. Transactions with blobs are the largest. */
export const MAX_REQUEST_BYTES = 4 << 20;

export interface SealedBlock {
  readonly block: Bytes;
  readonly seal: Bytes;
}

export interface BlocksResponse {
  /** The height of the source's newest block. */
  readonly height: bigint;
  readonly epoch: number;
  /** The blocks in order, from the requested height on. Empty if the source does not have that one. */
  readonly blocks: readonly SealedBlock[];
}

export const encodeBlocksResponse = ({ height, epoch, blocks }: BlocksResponse): Bytes =>
  encodeRlp([height, BigInt(epoch), blocks.map(({ block, seal }) => [block, seal])]);

/** Throws `invalid`, like all decoders here. */
export function decodeBlocksResponse(payload: Bytes): BlocksResponse {
  const [height, epoch, blocks] = listOf(decoded(payload), 3);
  return {
    height: toInteger(bytesOf(height)),
    epoch: Number(toInteger(bytesOf(epoch))),
    blocks: listOf(blocks).map((item) => {
      const [block, seal] = listOf(item, 2);
      return { block: bytesOf(block), seal: bytesOf(seal) };
    }),
  };
}

export const encodeFinality = ({ safe, finalized }: Finality): Bytes => encodeRlp([safe, finalized]);

export function decodeFinality(payload: Bytes): Finality {
  const [safe, finalized] = listOf(decoded(payload), 2);
  return { safe: toInteger(bytesOf(safe)), finalized: toInteger(bytesOf(finalized)) };
}

/** The newest block of a copy. Hashes lead from it to all others. */
export interface CopyHead {
  readonly number: bigint;
  readonly hash: Hash;
  readonly seal: Bytes;
}

export const encodeCopyHead = ({ number, hash, seal }: CopyHead): Bytes => encodeRlp([number, hash, seal]);

export function decodeCopyHead(payload: Bytes): CopyHead {
  const [number, hash, seal] = listOf(decoded(payload), 3);
  return { number: toInteger(bytesOf(number)), hash: copyOf(hash), seal: copyOf(seal) };
}

export const decodeSeals = (payload: Bytes): readonly Bytes[] => listOf(decoded(payload)).map(copyOf);

export const encodeWaiting = ({ end, raw }: PendingResponse): Bytes => encodeRlp([end, raw]);

export function decodeWaiting(payload: Bytes): PendingResponse {
  const [end, raw] = listOf(decoded(payload), 2);
  return { end: toInteger(bytesOf(end)), raw: listOf(raw).map(copyOf) };
}

export const encodeTransactions = (raw: readonly Bytes[]): Bytes => encodeRlp(raw);
export const decodeTransactions = (payload: Bytes): readonly Bytes[] => listOf(decoded(payload)).map(copyOf);

/** Encodes the answers. RLP has no negative numbers, but the codes of errors may be negative. */
export const encodeSubmitted = (answers: readonly SubmitResult[]): Bytes =>
  encodeRlp(
    answers.map((answer) =>
      "hash" in answer ? [answer.hash] : [Buffer.from(`${answer.error.code}`), Buffer.from(answer.error.message)],
    ),
  );

export const decodeSubmitted = (payload: Bytes): readonly SubmitResult[] =>
  listOf(decoded(payload)).map((item) => {
    const [first, message] = listOf(item).map(copyOf);
    if (!first) throw malformed();
    return message ? { error: { code: Number(textOf(first)), message: textOf(message) } } : { hash: first };
  });

const textOf = (bytes: Bytes): string => Buffer.from(bytes).toString("utf8");

const malformed = (cause?: unknown): MojaveError =>
  new MojaveError("invalid", "The other side of the feed sent a malformed message.", { cause });

function decoded(payload: Bytes): Rlp {
  try {
    return decodeRlp(new Uint8Array(payload.buffer, payload.byteOffset, payload.length), { maxDepth: 4 });
  } catch (error) {
    throw malformed(error);
  }
}

const { bytesOf, listOf } = rlpReaders(() => malformed());

/** Copies the bytes. A view would keep the whole message in memory. */
const copyOf = (item: Rlp | undefined): Bytes => bytesOf(item).slice();
