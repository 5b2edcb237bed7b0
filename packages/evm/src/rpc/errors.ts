/** An error that a client gets. Codes and texts are geth's, because clients compare them. */
export class RpcError extends Error {
  override readonly name = "RpcError";
  readonly code: number;
  readonly data: unknown;

  constructor(code: number, message: string, data?: unknown) {
    super(message);
    this.code = code;
    this.data = data;
  }
}

/** A query exceeded its time or size limit. It has changed nothing, so it can be retried with higher limits. */
export class OverLimitError extends RpcError {}

/** Codes of JSON-RPC 2.0, Ethereum's clients (3, 4, -32000 to -32005), `eth_simulateV1` (-380xx) and EIP-4444. */
export const codes = {
  reverted: 3,
  /** EIP-7966. */
  notMinedYet: 4,
  failed: -32000,
  timeout: -32002,
  /** EIP-1474 uses the same code for this. */
  unavailable: -32002,
  responseTooLarge: -32003,
  /** EIP-1474's "limit exceeded". Clients try again later. */
  busy: -32005,
  vmError: -32015,
  invalidRequest: -32600,
  methodNotFound: -32601,
  invalidParameters: -32602,
  internal: -32603,
  parse: -32700,
  nonceTooLow: -38010,
  nonceTooHigh: -38011,
  baseFeeTooLow: -38012,
  intrinsicGas: -38013,
  insufficientFunds: -38014,
  blockGasLimitReached: -38015,
  blockNumber: -38020,
  blockTimestamp: -38021,
  initCodeTooLarge: -38025,
  limitExceeded: -38026,
  prunedHistory: 4444,
} as const;

export const failed = (message: string): RpcError => new RpcError(codes.failed, message);
/** The client asked for blocks that this node never had or no longer has. */
export const pruned = (): RpcError => new RpcError(codes.prunedHistory, "pruned history unavailable");
export const busy = (reason: string): RpcError => new RpcError(codes.busy, `${reason}: try again later`);
export const invalidParameters = (message: string): RpcError => new RpcError(codes.invalidParameters, message);

interface ErrorBody {
  readonly code: number;
  readonly message: string;
  readonly data?: unknown;
}

/**
 * Returns the part of an error that the client gets. Checks the fields instead of the class, because errors from other
 * threads have lost theirs.
 */
export function errorBody(error: unknown): ErrorBody {
  const { code, message, data } = (error ?? {}) as { code?: unknown; message?: unknown; data?: unknown };
  return {
    code: typeof code === "number" && Number.isInteger(code) ? code : codes.failed,
    message: typeof message === "string" ? message : String(error),
    ...(data !== undefined && { data }),
  };
}
