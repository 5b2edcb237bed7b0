/**
 * The queue of forced transactions: those that users have posted on Bitcoin and the rollup must include, in that order.
 * Sequencers and nodes keep this queue in the same way, each from its own Bitcoin node.
 *
 * A block includes or drops the first one, and names its id: its Bitcoin block's height (4 bytes), its position among
 * the forced transactions there (2), and the end of that block's hash (16). So after a reorganisation a transaction is
 * simply a new entry, and no id in an earlier block turns out to be wrong.
 *
 * The deadline counts the blocks of each node's own Bitcoin node, because the sequencers choose the rollup's time and
 * the height that a block names. A late block is not invalid for good, as it is in the OP Stack: nodes can't undo
 * blocks, so one long outage would end the rollup.
 */
import { type Bytes, decodeRlp, encodeRlp, type Header, toInteger } from "@coracle/evm";
import { type BitcoinBlock, containsBytes, timeOf } from "../bitcoin/block.ts";
import { visitBlock } from "../bridge/blocks/connect-block.ts";
import { type Draft, PRESENT, walk, type YieldNow } from "../bridge/ledger/draft.ts";
import { bitcoinReferenceOf } from "../leader/epoch.ts";
import { recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import { FORCED_PROTOCOL_ID, forcedIn, whyIgnored } from "./envelope.ts";

/** How many confirmed blocks of Bitcoin may follow that of a forced transaction before the rollup must have it. */
export const DEADLINE_BLOCKS = 36;
/**
 * At most this many become due per Bitcoin block, and the rest later. None is evicted, or a censor could fill the queue
 * with its own. The rollup handles one per block, so it keeps up with a block time of up to 4 seconds.
 * @limit mojave: forced transactions whose deadline is the same Bitcoin block | further transactions get a later
 * deadline
 */
const DUE_PER_BLOCK = 128;

export interface ForcedTransaction {
  readonly forcedId: Bytes;
  /** The signed transaction. */
  readonly raw: Bytes;
  /** The height of its block on Bitcoin, and that block's time in seconds since 1970. */
  readonly height: number;
  readonly time: bigint;
  /** It is overdue once this block of Bitcoin has its confirmations. */
  readonly due: number;
}

const hex = (forcedId: Bytes): string => Buffer.from(forcedId).toString("hex");
const heightOf = (forcedId: Bytes): number => Number(toInteger(forcedId.subarray(0, 4)));
const QUEUE = recordNames.forced("");
const SLOTS = "forced-slot/";

function forcedIdOf({ height, hash }: BitcoinBlock, position: number): Bytes {
  const forcedId = Buffer.alloc(22);
  forcedId.write(hash.slice(-32), forcedId.writeUInt16BE(position, forcedId.writeUInt32BE(height)), "hex");
  return forcedId;
}

function decodeForced(name: string, value: Bytes): ForcedTransaction {
  const forcedId = Buffer.from(name.slice(QUEUE.length), "hex");
  const [raw, time, due] = decodeRlp(value) as [Bytes, Bytes, Bytes];
  return { forcedId, raw, height: heightOf(forcedId), time: toInteger(time), due: Number(toInteger(due)) };
}

export function firstForced(records: Records): ForcedTransaction | undefined {
  const [first] = records.list(QUEUE, { limit: 1 });
  return first && decodeForced(...first);
}

export const isWaiting = (records: Records, forcedId: Bytes): boolean =>
  records.get(recordNames.forced(hex(forcedId))) !== undefined;

/** The last block of Bitcoin that a node must have read to check this block. */
export function neededHeight(header: Pick<Header, "number" | "extraData">): number {
  const { height, forcedId } = bitcoinReferenceOf(header);
  return Math.max(height, forcedId ? heightOf(forcedId) : 0);
}

/** Dequeues the forced transaction that a block names. Keeps its id: its Bitcoin block may be read later or again. */
export function forcedQueueChanges(header: Pick<Header, "number" | "extraData">): readonly RecordChange[] {
  const { forcedId } = bitcoinReferenceOf(header);
  if (!forcedId) return [];
  return [
    [recordNames.forced(hex(forcedId)), undefined],
    [recordNames.handledForced(hex(forcedId)), PRESENT],
  ];
}

/** The forced transactions in a block of Bitcoin. Most blocks need no parsing for that. */
export async function findForced(block: BitcoinBlock, chainId: bigint, yieldNow: YieldNow): Promise<readonly Bytes[]> {
  const found: Bytes[] = [];
  if (!containsBytes(block, FORCED_PROTOCOL_ID)) return found;
  await visitBlock(block, yieldNow, ({ inputs }) => {
    const raw = forcedIn(inputs[0]?.witness ?? []);
    if (raw && whyIgnored(raw, chainId) === undefined) found.push(raw);
  });
  return found;
}

/** Adds what `findForced` has found in the next confirmed block. */
export function addForced(draft: Draft, block: BitcoinBlock, found: readonly Bytes[]): void {
  if (found.length === 0) return;
  const [lastSlotRecord] = draft.list(SLOTS, { isReversed: true, limit: 1 });
  // Each Bitcoin block has `DUE_PER_BLOCK` numbered slots. Transactions beyond those take the next blocks' slots.
  const firstSlot = Math.max(
    block.height * DUE_PER_BLOCK,
    lastSlotRecord ? Number(toInteger(decodeRlp(lastSlotRecord[1]) as Bytes)) : 0,
  );
  for (const [position, raw] of found.entries()) {
    const forcedId = hex(forcedIdOf(block, position));
    const due = Math.floor((firstSlot + position) / DUE_PER_BLOCK) + DEADLINE_BLOCKS;
    if (!draft.get(recordNames.handledForced(forcedId)))
      draft.set(recordNames.forced(forcedId), encodeRlp([raw, timeOf(block), due]));
  }
  draft.set(recordNames.forcedSlot(BigInt(block.height)), encodeRlp(firstSlot + found.length));
}

/** Bitcoin has undone the blocks above this height. */
export async function undoForced(draft: Draft, height: number, yieldNow: YieldNow): Promise<void> {
  await walk({ records: draft, yieldNow }, QUEUE, (name, value) => {
    if (decodeForced(name, value).height > height) draft.delete(name);
  });
  const after = height < 0 ? SLOTS : recordNames.forcedSlot(BigInt(height));
  for (const [name] of [...draft.list(SLOTS, { after })]) draft.delete(name);
}
