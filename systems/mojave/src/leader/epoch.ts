/**
 * @format mojave: A block's `extraData`
 * A block's `extraData` has the leader's epoch. The block's signature covers the epoch, so nobody can forge it. The
 * longer forms are used once nodes check blocks against Bitcoin (`checks/checker.ts`).
 *
 *     epoch                                                     up to 6 bytes
 *     epoch (6 bytes) | Bitcoin's height (4)                    in a block that pays out coins
 *     epoch (6 bytes) | Bitcoin's height (4) | forced id (22)   in a block that deals with a forced transaction
 *     epoch (6 bytes) | Bitcoin's height (4) | change (10)      in a block that schedules or cancels rules
 *
 * In a valid chain the epoch never decreases, so a former leader can't extend the chain.
 * @since 0.1.0: the forms of 10 and 32 bytes. Nodes of previews stop at the first such block.
 * @since 0.2.0: the form of 20 bytes. Older releases stop before such a block.
 */
import {
  type Bytes,
  concat,
  EMPTY,
  encodeRuleChange,
  fromInteger,
  type Header,
  type RuleChange,
  toInteger,
  toWord,
} from "@coracle/evm";

const EPOCH_BYTES = 6;
const WITH_HEIGHT = EPOCH_BYTES + 4;
const WITH_RULE_CHANGE = WITH_HEIGHT + 10;
const WITH_FORCED_ID = WITH_HEIGHT + 22;

export interface BitcoinReference {
  /** A node needs Bitcoin's confirmed blocks up to this height to validate the block. 0 if the block names none. */
  readonly height: number;
  /** Names the forced transaction that the block has, or drops (`forced/queue.ts`). */
  readonly forcedId?: Bytes | undefined;
}

type HeaderFields = Pick<Header, "number" | "extraData">;

/** The `extraData` for a new block. */
export const epochData = (epoch: number, reference?: BitcoinReference): Bytes =>
  reference
    ? concat(
        toWord(BigInt(epoch)).slice(-EPOCH_BYTES),
        toWord(BigInt(reference.height)).slice(-4),
        reference.forcedId ?? EMPTY,
      )
    : fromInteger(BigInt(epoch));

/** The `extraData` for a block that changes the schedule of rules. It has no room for a forced transaction's id. */
export const ruleChangeData = (epoch: number, bitcoinHeight: number, change: RuleChange): Bytes =>
  concat(epochData(epoch, { height: bitcoinHeight }), encodeRuleChange(change));

const hasReference = ({ number, extraData: { length } }: HeaderFields): boolean =>
  number > 0n && (length === WITH_HEIGHT || length === WITH_RULE_CHANGE || length === WITH_FORCED_ID);

/** 0 for blocks that name no epoch, such as genesis, whose `extraData` may be anything. */
export const epochOf = (header: HeaderFields): number =>
  hasReference(header) || (header.number > 0n && header.extraData.length <= EPOCH_BYTES)
    ? Number(toInteger(header.extraData.subarray(0, EPOCH_BYTES)))
    : 0;

export function bitcoinReferenceOf(header: HeaderFields): BitcoinReference {
  if (!hasReference(header)) return { height: 0 };
  const { extraData } = header;
  const height = Number(toInteger(extraData.subarray(EPOCH_BYTES, WITH_HEIGHT)));
  return { height, forcedId: extraData.length === WITH_FORCED_ID ? extraData.subarray(WITH_HEIGHT) : undefined };
}
