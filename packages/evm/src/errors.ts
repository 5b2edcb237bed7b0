/**
 * What went wrong, and what to do:
 * - `malformed`: bytes or text are not in the required format. Nothing was changed; the sender is at fault.
 * - `too-large`: a limit was exceeded. Send less.
 * - `invalid-transaction`: the transaction can't be in a block, now or ever. The message says why.
 * - `invalid-block`: the block breaks a rule of the chain. The state is unchanged.
 * - `invalid-genesis`: correct the genesis file.
 * - `unsupported`: the chain needs a fork or a feature that this version does not have. Update before the chain reaches
 *   it.
 * - `unknown-rule`: the chain has scheduled a rule that this version lacks, and has reached it. Upgrade.
 * - `unknown-state`: this state is not kept. Ask for a recent block.
 * - `corrupt`: restore this store from a snapshot or another node.
 * - `disk`: the disk refused a write. Everything written before is safe.
 */
export type EvmErrorCode =
  | "malformed"
  | "too-large"
  | "invalid-transaction"
  | "invalid-block"
  | "invalid-genesis"
  | "unsupported"
  | "unknown-rule"
  | "unknown-state"
  | "corrupt"
  | "disk";

export class EvmError extends Error {
  override readonly name: string = "EvmError";
  readonly code: EvmErrorCode;

  constructor(code: EvmErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
