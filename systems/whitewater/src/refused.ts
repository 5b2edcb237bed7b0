/** The result of a command that can't be carried out. Every member comes to the same result, and the log goes on. */

import type { WhitewaterError } from "./errors.ts";
import { type Refusal, refuse } from "./refusals.ts";

/** Not an Error, because thousands may be made each second, and nobody needs their stack. */
export class Refused {
  readonly refusal: Refusal;
  readonly #detail: string | undefined;

  constructor(refusal: Refusal, detail?: string) {
    this.refusal = refusal;
    this.#detail = detail;
  }

  toError(): WhitewaterError {
    return refuse(this.refusal, {}, this.#detail);
  }
}
