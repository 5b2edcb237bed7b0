import { MojaveError, type MojaveErrorCode } from "../errors.ts";

/**
 * Why a Bitcoin node did not do what it was asked:
 * - `away`: it does not answer.
 * - `busy`: it has too much to do.
 * - `starting`, `syncing`: it will answer later.
 * - `denied`: it refuses our credentials.
 * - `foreign`: it has another chain than the rollup is on.
 * - `error`: it answered with an error, whose code is `rpcCode`.
 */
export type BitcoinErrorKind = "away" | "busy" | "starting" | "syncing" | "denied" | "foreign" | "error";

const CODES: Readonly<Record<BitcoinErrorKind, MojaveErrorCode>> = {
  away: "unreachable",
  busy: "unreachable",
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
