/**
 * The queue of forced transactions: those that users have posted on Bitcoin and the rollup must include, in that order.
 * Sequencers and nodes keep this queue in the same way, each from its own Bitcoin node.
 *
 * A block deals with the first one by naming it in a claim: its height (4 bytes), its position among the forced
 * transactions there (2), and the end of that Bitcoin block's hash (16). So after a reorganisation a transaction is
 * simply a new entry, and no claim of the past turns out to be wrong.
 */
import { type Bytes, decodeRlp, encodeRlp, type Header, toInteger } from "@coracle/evm";
import { type BitcoinBlock, mentions, timeOf } from "../bitcoin/block.ts";
import { type Draft, type Pause, PRESENT, walk } from "../bridge/ledger.ts";
import { visitBlock } from "../bridge/reading.ts";
import { markOf } from "../leader/epoch.ts";
import { recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import { FORCED_MARKER, forcedIn, objectionTo } from "./envelope.ts";

/** How many confirmed blocks of Bitcoin may follow that of a forced transaction before the rollup must have it. */
export const DEADLINE_BLOCKS = 36;
/**
 * So many become due with each block of Bitcoin, and the others later. None is lost: otherwise a censor could take all
 * places with transactions of its own. The rollup deals with one in each block, so it keeps up with a block in 4 seconds.
 */
export const DUE_PER_BLOCK = 128;

export interface Forced {
  readonly claim: Bytes;
  /** The signed transaction. */
  readonly raw: Bytes;
  /** The height of its block on Bitcoin, and that block's time in seconds since 1970. */
  readonly height: number;
  readonly time: bigint;
  /** It is overdue once this block of Bitcoin has its confirmations. */
  readonly due: number;
}

const hex = (claim: Bytes): string => Buffer.from(claim).toString("hex");
const heightOf = (claim: Bytes): number => Number(toInteger(claim.subarray(0, 4)));
const QUEUE = recordNames.forced("");
const SLOTS = "forced-slot/";

function claimOf({ height, hash }: BitcoinBlock, position: number): Bytes {
  const claim = Buffer.alloc(22);
  claim.write(hash.slice(-32), claim.writeUInt16BE(position, claim.writeUInt32BE(height)), "hex");
  return claim;
}

function decodeForced(name: string, value: Bytes): Forced {
  const claim = Buffer.from(name.slice(QUEUE.length), "hex");
  const [raw, time, due] = decodeRlp(value) as [Bytes, Bytes, Bytes];
  return { claim, raw, height: heightOf(claim), time: toInteger(time), due: Number(toInteger(due)) };
}

export function firstForced(records: Records): Forced | undefined {
  const [first] = records.list(QUEUE, { limit: 1 });
  return first && decodeForced(...first);
}

export const isWaiting = (records: Records, claim: Bytes): boolean =>
  records.get(recordNames.forced(hex(claim))) !== undefined;

/** The last block of Bitcoin that a node must have read to check this block. */
export function neededHeight(header: Pick<Header, "number" | "extraData">): number {
  const { height, claim } = markOf(header);
  return Math.max(height, claim ? heightOf(claim) : 0);
}

/** The changes that follow from a block. A claim is remembered, since Bitcoin's block may be read again, or later. */
export function afterClaim(header: Pick<Header, "number" | "extraData">): readonly RecordChange[] {
  const { claim } = markOf(header);
  if (!claim) return [];
  return [
    [recordNames.forced(hex(claim)), undefined],
    [recordNames.claimed(hex(claim)), PRESENT],
  ];
}

/** The forced transactions in a block of Bitcoin. Most blocks need no parsing for that. */
export async function findForced(block: BitcoinBlock, chainId: bigint, pause: Pause): Promise<readonly Bytes[]> {
  const found: Bytes[] = [];
  if (!mentions(block, FORCED_MARKER)) return found;
  await visitBlock(block, pause, ({ inputs }) => {
    const raw = forcedIn(inputs[0]?.witness ?? []);
    if (raw && objectionTo(raw, chainId) === undefined) found.push(raw);
  });
  return found;
}

/** Adds what `findForced` has found in the next confirmed block. */
export function addForced(draft: Draft, block: BitcoinBlock, found: readonly Bytes[]): void {
  if (found.length === 0) return;
  const [last] = draft.list(SLOTS, { isReversed: true, limit: 1 });
  const first = Math.max(block.height * DUE_PER_BLOCK, last ? Number(toInteger(decodeRlp(last[1]) as Bytes)) : 0);
  for (const [position, raw] of found.entries()) {
    const claim = hex(claimOf(block, position));
    const due = Math.floor((first + position) / DUE_PER_BLOCK) + DEADLINE_BLOCKS;
    if (!draft.get(recordNames.claimed(claim)))
      draft.set(recordNames.forced(claim), encodeRlp([raw, timeOf(block), due]));
  }
  draft.set(recordNames.forcedSlot(BigInt(block.height)), encodeRlp(first + found.length));
}

/** Bitcoin has undone the blocks above this height. */
export async function undoForced(draft: Draft, height: number, pause: Pause): Promise<void> {
  await walk({ records: draft, pause }, QUEUE, (name, value) => {
    if (decodeForced(name, value).height > height) draft.delete(name);
  });
  const after = height < 0 ? SLOTS : recordNames.forcedSlot(BigInt(height));
  for (const [name] of [...draft.list(SLOTS, { after })]) draft.delete(name);
}
