/** Errors of JSON-RPC. */
import { BlockchainError, messageOf } from "../errors.ts";
import { RPC_CODES, type RpcCode } from "../rpc-codes.ts";

export class RpcError extends BlockchainError {
  readonly rpcCode: number;

  constructor(code: RpcCode, message: string, options?: ErrorOptions) {
    super(`rpc-${code}`, message, options);
    this.rpcCode = RPC_CODES[code];
  }

  /** Creates the error that a node answered with. */
  static of(rpcCode: number, message: string): RpcError {
    const [name = "misc"] = Object.entries(RPC_CODES).find(([, code]) => code === rpcCode) ?? [];
    return new RpcError(name as RpcCode, message);
  }
}

/** Converts anything thrown to what the client sees. */
export function errorBody(error: unknown): { readonly code: number; readonly message: string } {
  if (error instanceof RpcError) return { code: error.rpcCode, message: error.message };
  if (error instanceof BlockchainError) return { code: RPC_CODES.misc, message: error.message };
  return { code: RPC_CODES.misc, message: messageOf(error) };
}

export function throwInvalidParameter(message: string): never {
  throw new RpcError("invalidParameter", message);
}
