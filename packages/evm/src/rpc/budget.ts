/** Limits the size of a JSON-RPC answer while it is being built. */
import type { Log } from "../types.ts";
import { codes, OverLimitError } from "./errors.ts";

/** The approximate JSON size of a log without its topics and data. */
const LOG_FIELDS_BYTES = 350;
const TOPIC_BYTES = 70;

export const logBytes = ({ topics, data }: Log): number =>
  LOG_FIELDS_BYTES + topics.length * TOPIC_BYTES + 2 * data.length;

/**
 * Counts a response's bytes as it is built, so that an oversized query fails early. Gas does not bound the size: a
 * contract can pass the same megabyte to a call for 125 gas, and a trace shows it each time.
 */
export class ResponseBudget {
  readonly #maxBytes: number;
  readonly #advice: string;
  #bytes = 0;

  /** `advice` tells the client how to ask for less. */
  constructor({ maxAnswerBytes }: { readonly maxAnswerBytes: number }, advice: string) {
    this.#maxBytes = maxAnswerBytes;
    this.#advice = advice;
  }

  /** Throws `OverLimitError` if these bytes no longer fit. */
  spend(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > this.#maxBytes)
      throw new OverLimitError(
        codes.responseTooLarge,
        `response too large: more than ${this.#maxBytes} bytes; ${this.#advice}`,
      );
  }
}
