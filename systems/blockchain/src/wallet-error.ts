/** The errors of a wallet. JSON-RPC and REST choose their own codes by these. */

export type WalletErrorCode =
  /** The address is invalid. */
  | "bad-address"
  /** The amount is invalid. */
  | "bad-amount"
  /** An argument is invalid. */
  | "bad-argument"
  /** The mnemonic is invalid. */
  | "bad-mnemonic"
  /** The passphrase is wrong or not allowed. */
  | "bad-passphrase"
  /** The PSBT is invalid. */
  | "bad-psbt"
  /** The wallet file is incomplete, altered or of another version. Nothing was changed. */
  | "bad-file"
  /** The fee is too high or too low. */
  | "bad-fee"
  /** The fee would be higher than the caller agreed to. Nothing was sent. */
  | "fee-changed"
  /** The wallet already exists, or is already loaded. */
  | "exists"
  /** The wallet has insufficient funds. */
  | "insufficient"
  /** No transaction can be built as asked, though there may be enough coins. */
  | "unfundable"
  /** The wallet can't make an address of this type. */
  | "no-addresses"
  /** The descriptor can be read, but not be imported into this wallet. */
  | "not-importable"
  /** The payment can't be replaced by one with a higher fee. */
  | "not-bumpable"
  /** The payment is in a block or in the mempool. */
  | "not-abandonable"
  /** The passphrase is required. */
  | "locked"
  /** The wallet may have no private keys, or lacks the one that is needed. */
  | "no-private-keys"
  /** The wallet has no passphrase. */
  | "not-encrypted"
  /** The wallet already has a passphrase. */
  | "already-encrypted"
  /** The wallet is not loaded, or it, its backup or what was asked of it does not exist. */
  | "not-found"
  /** The mempool or the chain refuses the transaction. */
  | "rejected"
  /** A rescan is running, or could not keep up with the chain. */
  | "scanning"
  /** Blocks that the wallet needs were pruned. */
  | "pruned"
  /** The user aborted the rescan. */
  | "aborted"
  /** The node is stopping. */
  | "closed";

export class WalletError extends Error {
  override readonly name = "WalletError";
  readonly code: WalletErrorCode;

  constructor(code: WalletErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
