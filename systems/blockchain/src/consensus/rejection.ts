/**
 * Why a header, block or transaction is invalid. Checks return this instead of throwing, and undefined if they pass.
 */
export interface Rejection {
  /** Bitcoin Core's reject reason, such as `bad-txns-in-belowout`. */
  readonly reason: string;
  /** An explanation for people. May be empty. */
  readonly detail: string;
  readonly blame: Blame;
}

/**
 * What a rejection means for the block and its sender:
 * - `consensus`, `header`: the block's hash is invalid for ever, and its sender misbehaved.
 * - `content`: its sender misbehaved, but the hash is not remembered as invalid, because transactions of 64 bytes can
 *   pass for inner nodes of the Merkle tree. So a wrong copy of a valid block may have the same hash.
 * - `mutated`: a valid block with the same hash may still come, so the hash must not be remembered as invalid.
 * - `future`, `missing`: the block may become valid later.
 */
export type Blame = "consensus" | "header" | "content" | "mutated" | "future" | "missing" | "premature";

export const rejection = (reason: string, detail = "", blame: Blame = "consensus"): Rejection => ({
  reason,
  detail,
  blame,
});
