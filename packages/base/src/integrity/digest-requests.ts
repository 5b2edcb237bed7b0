/** A member's side of a comparison (compare.ts): it digests a part at the moment when its state is at the given index. */
import type { PartDigest } from "./compare.ts";

/** Must read the state, or pin its version, before it returns. */
type Digest = () => PartDigest | undefined | Promise<PartDigest | undefined>;

/** One leader asks for one part at a time, so a request replaces the one before it. */
export class DigestRequests {
  #waiting: { readonly index: number; readonly answer: (isReached: boolean) => void } | undefined;

  /** Whoever applies entries must end a batch at this index. Infinity if no request waits. */
  get stopIndex(): number {
    return this.#waiting?.index ?? Number.POSITIVE_INFINITY;
  }

  /** Resolves with undefined if the state is past `index` or the request is cancelled. Rejects if `digest` throws. */
  request(index: number, appliedIndex: number, digest: Digest): Promise<PartDigest | undefined> {
    this.cancel();
    const run = async () => digest();
    return new Promise((resolve) => {
      this.#waiting = { index, answer: (isReached) => resolve(isReached ? run() : undefined) };
      this.applied(appliedIndex);
    });
  }

  /** Call this after each batch, before the state changes again. */
  applied(index: number): void {
    if (index >= this.stopIndex) this.#answer(index === this.stopIndex);
  }

  cancel(): void {
    this.#answer(false);
  }

  #answer(isReached: boolean): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.answer(isReached);
  }
}
