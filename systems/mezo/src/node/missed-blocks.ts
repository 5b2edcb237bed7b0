/** Detects validators that stop signing or sign again. Reports each change only once, however fast the chain is. */
import type { CommitSignature, ValidatorSet } from "@coracle/bft";

/** The number of blocks after which a validator counts as absent. A single missed block only means a late vote. */
const ABSENT_AFTER_BLOCKS = 3;

export interface Absence {
  readonly validator: string;
  /** The number of successive blocks without its signature. If it is back, how many it missed. */
  readonly missed: number;
  readonly isBack: boolean;
}

export class MissedBlockTracker {
  readonly #missed = new Map<string, number>();

  /**
   * Takes the signatures for one block. Call this in order of height. Returns the validators that have just become
   * absent or come back.
   */
  take({ members }: ValidatorSet, signatures: readonly CommitSignature[]): readonly Absence[] {
    const signers = new Set(signatures.map(({ validator }) => validator));
    const current = new Set(members.map(({ publicKey }) => publicKey));
    for (const gone of this.#missed.keys()) if (!current.has(gone)) this.#missed.delete(gone);
    return [...current].flatMap((validator): readonly Absence[] => {
      const before = this.#missed.get(validator) ?? 0;
      const missed = signers.has(validator) ? 0 : before + 1;
      this.#missed.set(validator, missed);
      if (missed === ABSENT_AFTER_BLOCKS) return [{ validator, missed, isBack: false }];
      return missed === 0 && before >= ABSENT_AFTER_BLOCKS ? [{ validator, missed: before, isBack: true }] : [];
    });
  }
}
