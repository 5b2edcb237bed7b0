/**
 * The consensus rules as the chain uses them. The chain itself knows none: it stores, orders and connects the blocks
 * that they allow.
 */
import type { Blame, Rejection as Refusal } from "../consensus/rejection.ts";
import type { Block, BlockHeader } from "../primitives/block.ts";
import type { Steps } from "../time-slices.ts";
import type { ChainEntry, Coin, Rejection } from "./types.ts";

/** Undefined if nothing is wrong. */
export type Verdict = Refusal | undefined;

export interface Rules {
  /** Proof of work, target, time and version of a header on `parent`. */
  checkHeader(header: BlockHeader, parent: ChainEntry, nowSeconds: number): Verdict;
  /** Computes the ids of the transactions, and whatever else makes `checkBlock` quick. */
  precheck?(block: Block): Steps<void>;
  /** All checks of a block that need no coins. The header is checked separately. */
  checkBlock(block: Block, parent: ChainEntry): Verdict;
  /** Checks amounts, maturity, locks, signature operations, subsidy and scripts. `spent` is as in `ChainEvent`. */
  checkInputs(block: Block, parent: ChainEntry, spent: readonly (readonly Coin[])[]): Promise<Verdict>;
}

const FAULTS: Readonly<Record<Blame, Rejection["fault"]>> = {
  consensus: "invalid",
  header: "invalid",
  content: "invalid",
  mutated: "mutated",
  future: "early",
  missing: "unknown",
  premature: "refused",
};

export const toRejection = ({ reason, detail, blame }: Refusal): Rejection => ({
  ok: false,
  reason,
  detail,
  fault: FAULTS[blame],
});

export const refuse = (fault: Rejection["fault"], reason: string, detail = ""): Rejection => ({
  ok: false,
  reason,
  detail,
  fault,
});

/** Whether the block's hash must be remembered as invalid. Not so if only this copy of the block is wrong. */
export const marksHashInvalid = ({ blame }: Refusal): boolean => blame === "consensus" || blame === "header";
