/**
 * How the agent reads a chain's blocks from a member. It sends a request in JSON, and gets frames, each after its length
 * (uint32, big-endian): a `ChainSurvey` in JSON, and then blocks, oldest first. A range stores such frames of blocks.
 */
import { setImmediate } from "node:timers/promises";
import { BackupError } from "./errors.ts";

export interface BlocksRequest {
  /** Whose hashes are wanted. */
  readonly heights: readonly number[];
  /** The member sends those of these blocks that it has, and stops once it has sent `maxBytes`. */
  readonly first: number;
  readonly last: number;
  readonly maxBytes: number;
}

/** The hidden flags of a chain's backup command, with which the agent asks for a part. */
export interface PartFlags {
  readonly after?: string | undefined;
  readonly blocks?: string | undefined;
}

export interface ChainSurvey {
  /** The first and the last block that the member has whole. The genesis does not count. */
  readonly oldest: number;
  readonly height: number;
  /** The hash of the genesis, for a chain that can have more than one. */
  readonly genesis?: string | undefined;
  /** By height, as far as the member has them. */
  readonly hashes: Readonly<Record<number, string | undefined>>;
}

/** A member's chain. Hashes are written as in `BaseFacts.digest`. */
export interface ServedChain extends Omit<ChainSurvey, "hashes"> {
  hashAt(height: number): string | undefined | Promise<string | undefined>;
  /** In any form that the system's `checkBlock` and `join` take. */
  blocks(first: number, last: number): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
}

const LENGTH_BYTES = 4;
const CHUNK_BYTES = 64 << 10;

/** Answers a request. It yields to the event loop after each chunk. */
export async function* serveBlocks(chain: ServedChain, requestText: string): AsyncGenerator<Uint8Array> {
  const { heights, first, last, maxBytes } = parseRequest(requestText);
  const { oldest, height, genesis } = chain;
  const hashes: Record<number, string | undefined> = {};
  for (const each of heights) if (each <= height) hashes[each] = await chain.hashAt(each);
  yield Buffer.concat(frameOf(Buffer.from(JSON.stringify({ oldest, height, genesis, hashes }))));
  const pending: Uint8Array[] = [];
  let [sizeBytes, sentBytes] = [0, 0];
  for await (const block of chain.blocks(Math.max(first, oldest), Math.min(last, height))) {
    pending.push(...frameOf(block));
    sizeBytes += LENGTH_BYTES + block.length;
    if (sizeBytes >= maxBytes) break;
    if (sizeBytes - sentBytes < CHUNK_BYTES) continue;
    sentBytes = sizeBytes;
    yield Buffer.concat(pending.splice(0));
    await setImmediate();
  }
  yield Buffer.concat(pending);
}

/** Parses the value of `--after`. Default: 0. */
export function parseAfter(text = "0"): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new BackupError("bad-setting", `--after takes the height of a block, not "${text}".`);
}

/** `blocks` has the frames of the blocks. Throws `damaged`. */
export function parseAnswer(answer: Buffer): { readonly survey: ChainSurvey; readonly blocks: Buffer } {
  const [first = Buffer.alloc(0)] = framesIn(answer);
  const survey = objectIn(first.toString());
  if (!areCounts([survey.oldest, survey.height]) || !(survey.hashes instanceof Object))
    throw new BackupError("damaged", "The answer does not say which blocks the member has.");
  return { survey: survey as unknown as ChainSurvey, blocks: answer.subarray(LENGTH_BYTES + first.length) };
}

/** The frames share the memory of `bytes`. Throws `damaged` if the last one is cut short. */
export function* framesIn(bytes: Buffer): Generator<Buffer> {
  for (let offset = 0; offset < bytes.length;) {
    const start = offset + LENGTH_BYTES;
    offset = start > bytes.length ? start : start + bytes.readUInt32BE(offset);
    if (offset > bytes.length) throw new BackupError("damaged", "The last block is cut short.");
    yield bytes.subarray(start, offset);
  }
}

function frameOf(bytes: Uint8Array): Uint8Array[] {
  const length = Buffer.allocUnsafe(LENGTH_BYTES);
  length.writeUInt32BE(bytes.length);
  return [length, bytes];
}

function parseRequest(text: string): BlocksRequest {
  const { heights, first, last, maxBytes } = objectIn(text);
  if (Array.isArray(heights) && areCounts([...heights, first, last, maxBytes]))
    return { heights, first, last, maxBytes } as BlocksRequest;
  throw new BackupError("bad-setting", "The request for blocks is invalid. It is meant for the backup agent.");
}

const areCounts = (values: readonly unknown[]): boolean =>
  values.every((value) => Number.isSafeInteger(value) && (value as number) >= 0);

function objectIn(text: string): Record<string, unknown> {
  try {
    return { ...JSON.parse(text) };
  } catch {
    return {};
  }
}
