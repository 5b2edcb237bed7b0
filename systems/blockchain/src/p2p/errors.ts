/** The errors of the peer protocol. */
import { BlockchainError, type P2pErrorCode } from "../errors.ts";

export class P2pError extends BlockchainError {
  declare readonly code: P2pErrorCode;

  constructor(code: P2pErrorCode, message: string, options?: ErrorOptions) {
    super(code, message, options);
  }
}
