/** The node's status, for `/status` on the health port and for the columns of `coracle status mezo`. */
import type { MezoNode } from "./open.ts";

export interface NodeStatus {
  readonly height: number;
  /** The round of the current height. Between two heights, that in which the next one begins: 0. */
  readonly round: number;
  readonly step: string;
  /** The age of the newest block, such as `4 s`. */
  readonly blockAge: string;
  /** This validator's share of the power, such as `1 of 5`. `0 of 5` for a node that is not a validator. */
  readonly power: string;
  /**
   * `yes` if the last block has this validator's signature. `watches` if its sign state may be outdated, so that it
   * does not sign yet.
   */
  readonly signs: "yes" | "no" | "watches" | "follows";
  readonly peers: number;
  readonly pool: number;
  /** All validators, and whether each has signed the last block. */
  readonly validators: readonly { readonly publicKey: string; readonly power: number; readonly hasSigned: boolean }[];
  /** Why the node stopped on its own. */
  readonly error?: string;
}

/** `now` is in milliseconds since 1970. */
export function statusOf({ bft, node, publicKey }: MezoNode, now: number): NodeStatus {
  const { height, time, round, step, maySign, peers, error } = bft.status();
  const { commit, lastValidators } = bft.chain;
  const signers = new Set(commit?.signatures.map(({ validator }) => validator));
  const validators = lastValidators.members.map((member) => ({
    publicKey: member.publicKey,
    power: member.power,
    hasSigned: signers.has(member.publicKey),
  }));
  const own = validators.find((validator) => validator.publicKey === publicKey);
  // After a restore, consensus has no time for the block that the chain resumes from, so use the header's.
  const madeAt = time || Number(node.chain.head.timestamp) * 1000;
  return {
    height,
    round: Math.max(0, round),
    step,
    blockAge: height === 0 ? "no block" : `${Math.round((now - madeAt) / 1000)} s`,
    power: `${own?.power ?? 0} of ${lastValidators.total}`,
    signs: !own ? "follows" : !maySign ? "watches" : own.hasSigned ? "yes" : "no",
    peers: peers.length,
    pool: node.pool.size.all,
    validators,
    ...(error && { error: error.message }),
  };
}
