/**
 * Infers the leader of a system whose members report only "I lead", without a term number. A deposed leader keeps
 * claiming to lead until it learns of its successor, and a frozen one says nothing new, so the newest claim wins.
 */
export class LeaderClaims {
  /** The members that claim to lead, oldest claim first. */
  readonly #claimants = new Set<string>();
  readonly #answered = new Set<string>();

  /** Records a member's answer. A member that does not answer keeps its previous state. */
  record(member: string, isClaiming: boolean): void {
    this.#answered.add(member);
    if (isClaiming) this.#claimants.add(member);
    else this.#claimants.delete(member);
  }

  /** The member's last answer; undefined if it has given none. */
  answerOf(member: string): boolean | undefined {
    return this.#answered.has(member) ? this.#claimants.has(member) : undefined;
  }

  get all(): readonly string[] {
    return [...this.#claimants];
  }

  get leader(): string | undefined {
    return this.all.at(-1);
  }
}
