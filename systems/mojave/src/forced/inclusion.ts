/** Decides, for leader and nodes alike, whether a block includes a transaction that a user forced through Bitcoin. */
import {
  type BlockTemplate,
  type Bytes,
  type ChainNode,
  decodeTransaction,
  EvmError,
  type RuleChange,
  type Transaction,
} from "@coracle/evm";
import { decodeLocator } from "../bitcoin/follow.ts";
import { type BitcoinReference, epochData, ruleChangeData } from "../leader/epoch.ts";
import { activationIn } from "../records/activation.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { firstForced } from "./queue.ts";

/**
 * Whether the transaction can be the first of the next block. That depends on its sender's account alone: no
 * transaction comes before it that could fill the block, and it needs no tip. A sequencer can raise the base fee, so
 * that only postpones it.
 */
export function decideInclusion(node: ChainNode, raw: Bytes, timestamp?: bigint): "include" | "drop" | "postpone" {
  const transaction = decodeTransaction(raw);
  if (transaction.maxFeePerGas < node.poolHead.baseFee) return "postpone";
  try {
    node.build({ ...(timestamp !== undefined && { timestamp }), transactions: [transaction] });
    return "include";
  } catch (error) {
    if (error instanceof EvmError && error.code === "invalid-block") return "drop";
    throw error;
  }
}

type ForcedTemplate = Pick<BlockTemplate, "extraData" | "first" | "maxBytes">;

/** The fields of the leader's next block that depend on Bitcoin. They override those of the template. */
export function planBlock(
  node: ChainNode,
  records: Records,
  epoch: number,
  { timestamp, withdrawals = [] }: Partial<BlockTemplate>,
  ruleChange?: RuleChange,
): ForcedTemplate {
  const locator =
    withdrawals.some(({ amount }) => amount > 0n) && activationIn(records) && records.get(recordNames.bridgeLocator);
  const reference: BitcoinReference | undefined = locator ? { height: decodeLocator(locator)[0].height } : undefined;
  if (ruleChange) return { extraData: ruleChangeData(epoch, reference?.height ?? 0, ruleChange) };
  const forced = firstForced(records);
  if (!forced) return { extraData: epochData(epoch, reference) };
  const decision = decideInclusion(node, forced.raw, timestamp);
  // Each empty block lowers the base fee by an eighth.
  if (decision === "postpone") return { extraData: epochData(epoch, reference), maxBytes: 0 };
  const first: readonly Transaction[] = decision === "include" ? [decodeTransaction(forced.raw)] : [];
  return { extraData: epochData(epoch, { height: reference?.height ?? 0, forcedId: forced.forcedId }), first };
}
