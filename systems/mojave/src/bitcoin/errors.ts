import { MojaveError, type MojaveErrorCode } from "../errors.ts";

/**
 * Why a Bitcoin node did not do what it was asked:
 * - `away`: it does not answer.
 * - `busy`: it has too much to do, or its provider limits our calls or fails.
 * - `lost`: it has begun a long call, whose answer will not arrive.
 * - `starting`, `syncing`: it will answer later.
 * - `denied`: it refuses our credentials, our address or a method.
 * - `foreign`: it has another chain than the rollup is on.
 * - `error`: it answered with an error, whose code is `rpcCode`.
 */
export type BitcoinErrorKind = "away" | "busy" | "lost" | "starting" | "syncing" | "denied" | "foreign" | "error";

const CODES: Readonly<Record<BitcoinErrorKind, MojaveErrorCode>> = {
  away: "unreachable",
  busy: "unreachable",
  lost: "unreachable",
  starting: "unreachable",
  syncing: "unreachable",
  denied: "config",
  foreign: "config",
  error: "refused",
};

export class BitcoinError extends MojaveError {
  readonly kind: BitcoinErrorKind;
  /** Bitcoin Core's error code. */
  readonly rpcCode: number | undefined;

  constructor(kind: BitcoinErrorKind, message: string, options: ErrorOptions & { rpcCode?: number } = {}) {
    super(CODES[kind], message, options);
    this.kind = kind;
    this.rpcCode = options.rpcCode;
  }
}

/** Whether the node has deleted the block that was asked for. */
export const isPruned = (error: unknown): boolean =>
  error instanceof BitcoinError && error.message.includes("pruned data");

export const prunedError = (height: number, cause: unknown): BitcoinError =>
  new BitcoinError(
    "error",
    `The Bitcoin node no longer has block ${height} (pruned data). Set BITCOIN_URL to a node that has it.`,
    { cause },
  );

/** Bitcoin Core's reasons for refusing a transaction, by what the sender can do about them. */
const REFUSALS = [
  // It pays less than the mempool's minimum.
  ["low-fee", /fee not met|mempool full/],
  // Another unconfirmed transaction spends one of its coins, and this one does not replace it.
  ["conflict", /insufficient fee|txn-mempool-conflict|replacement/],
  // One of its coins does not exist, or is spent in a block.
  ["missing-inputs", /missingorspent|missing.inputs/i],
  // It has too many unconfirmed relatives.
  ["chain-limit", /too-long-mempool-chain|too-large-cluster/],
  ["too-large", /tx-size(?!-small)/],
  ["high-fee", /max-fee-exceeded|max feerate exceeded|Fee exceeds maximum/],
  ["known", /txn-already|txn-same-nonwitness-data/],
] as const;

/** `policy` stands for all other reasons: this node takes no such transaction, whatever it pays. */
export type RefusalKind = (typeof REFUSALS)[number][0] | "policy";

export const refusalKind = (reason: string): RefusalKind =>
  REFUSALS.find(([, pattern]) => pattern.test(reason))?.[0] ?? "policy";

/** For a reveal that the node refuses by its policy. */
export const noDataRelayText = (reason: string): string =>
  `The Bitcoin node does not relay transactions with data (${reason}). Use Bitcoin Core 27 or later: Bitcoin Knots refuses them.`;
