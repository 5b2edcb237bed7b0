/** An error for users. `code` is for programs, the message for people. */
export class MojaveError extends Error {
  override readonly name = "MojaveError";
  readonly code: MojaveErrorCode;

  constructor(code: MojaveErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/**
 * - `usage`: the command line is wrong.
 * - `config`: a setting or a settings file is wrong.
 * - `invalid`: a block, file or answer is not valid.
 * - `exists`: something that must not be overwritten already exists.
 * - `missing`: something does not exist.
 * - `unreachable`: there is no answer.
 * - `not-leader`: another sequencer must be asked.
 * - `refused`: this is not possible in the current state; the message says when it is.
 */
export type MojaveErrorCode =
  "usage" | "config" | "invalid" | "exists" | "missing" | "unreachable" | "not-leader" | "refused";

export { codeOf, messageOf } from "@coracle/pod/reason";

/** The sequencers have signed a block that does not fit this node's blocks, as they do after a restore. */
export class ConflictingChainError extends MojaveError {
  constructor(message: string) {
    super("invalid", message);
  }
}

/**
 * A block fails validation against Bitcoin: `invalid` if it breaks a rule, `missing` if this node's Bitcoin node can't
 * tell yet. Either may change, so retry later.
 */
export class BlockRejectedError extends MojaveError {
  /** Set if the block would be taken once a later one is known to name this forced transaction. */
  readonly forcedId: Uint8Array | undefined;

  constructor(code: "invalid" | "missing", message: string, forcedId?: Uint8Array) {
    super(code, message);
    this.forcedId = forcedId;
  }
}
