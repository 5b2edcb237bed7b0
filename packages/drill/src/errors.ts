/** Errors that keep a drill from finishing. A violated guarantee is not an error, but a result in the report. */
export type DrillErrorCode =
  /** An option or a system's drill module is invalid. */
  | "bad-plan"
  /** The system did not settle: a member did not come back, or nobody leads. */
  | "not-settled"
  /** A member gave the drill no answer, although Kubernetes calls it ready. */
  | "unreachable"
  /** This cluster does not support what the fault needs. */
  | "impossible";

export class DrillError extends Error {
  override readonly name = "DrillError";
  readonly code: DrillErrorCode;

  constructor(code: DrillErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export const isDrillError = (error: unknown, code: DrillErrorCode): error is DrillError =>
  error instanceof Error && error.name === "DrillError" && (error as DrillError).code === code;
