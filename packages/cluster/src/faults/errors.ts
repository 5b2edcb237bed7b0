/** `no-target`: the fault would affect nothing. `refused`: the API refused the fault; the message says why. */
export type FaultErrorCode = "no-target" | "refused";

/** The reason why a fault could not be injected. */
export class FaultError extends Error {
  override readonly name = "FaultError";
  readonly code: FaultErrorCode;

  constructor(code: FaultErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
