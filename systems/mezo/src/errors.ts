/** An error for users of mezod. Programs read its `code`, people its message. */
export class MezoError extends Error {
  override readonly name = "MezoError";
  readonly code: MezoErrorCode;

  constructor(code: MezoErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Throws `invalid`, for input with the wrong content. */
export const refuse = (reason: string): never => {
  throw new MezoError("invalid", reason);
};

/** A provider has refused a request because of their number. That says nothing about the request itself. */
export class RateLimited extends MezoError {
  constructor(message: string) {
    super("unreachable", message);
  }
}

/**
 * What went wrong:
 * - `usage`: the command line is wrong.
 * - `config`: a setting or a settings file is wrong.
 * - `exists`: there already is something that is never overwritten.
 * - `missing`: a file or key does not exist.
 * - `invalid`: a file or an answer has the wrong content.
 * - `unreachable`: no answer came.
 */
export type MezoErrorCode = "usage" | "config" | "exists" | "missing" | "invalid" | "unreachable";

export { codeOf, messageOf } from "@coracle/pod/reason";
