/** Thrown if a client violated the protocol or asked for too much. Its connection ends with this code. */
export class ConnectionError extends Error {
  override readonly name = "ConnectionError";
  readonly code: number;

  constructor(code: number) {
    super(`the connection ends with HTTP/2's error ${code}`);
    this.code = code;
  }
}
