import { DamageError } from "@coracle/base/integrity";

/**
 * What can go wrong, and what to do: `corrupt` (restore this replica from another), `compacted` (use a snapshot),
 * `failed` (restart on a working disk), `closed`, `too-large`, `locked` (stop the other process).
 */
export type WalErrorCode = "corrupt" | "compacted" | "failed" | "closed" | "too-large" | "locked";

export class WalError extends Error {
  override readonly name = "WalError";
  readonly code: WalErrorCode;
  /** With `corrupt`: the byte of the segment file at which the damage begins, if that is known. */
  readonly offset?: number | undefined;

  constructor(code: WalErrorCode, message: string, options?: ErrorOptions & { readonly offset?: number | undefined }) {
    super(message, options);
    this.code = code;
    this.offset = options?.offset;
  }
}

export const corrupt = (file: string, problem: string, offset?: number): WalError =>
  new WalError(
    "corrupt",
    `The log ${file} is damaged${offset === undefined ? "" : ` at byte ${offset}`}: ${problem}. Nothing was changed. Move the data folder away and let this member copy from another, or restore a backup.`,
    { cause: new DamageError({ file, problem }), offset },
  );

export const locked = (dir: string, who: string): WalError =>
  new WalError(
    "locked",
    `${dir} is in use by ${who}. Nothing was changed. Stop that process, or choose another folder.`,
  );
