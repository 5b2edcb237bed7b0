/**
 * Follows the state of the members' stored data through a drill. At most one member at a time has damage that the drill
 * has caused, and any other damage or repair is a finding: a false alarm, or a member that corrupts its own data.
 */
import type { IntegrityReport, Verification } from "@coracle/base/integrity";
import { DrillError } from "../errors.ts";
import { reasonOf, type WaitLimits, waitUntilNone } from "../wait.ts";
import { type Comparison, doubtsOf } from "./comparison.ts";

/** Reaches members that run `monitorIntegrity` of `@coracle/pod`. */
export interface DataChecks {
  /** What the members know already. Only `member` is set for one that does not answer. */
  reports(): Promise<readonly (Pick<IntegrityReport, "member"> & Partial<IntegrityReport>)[]>;
  /** Has them check and compare their data now, as `verifyMembers` does. */
  verify(onProgress: (line: string) => void): Promise<Verification>;
}

export interface DataWatchOptions extends Pick<WaitLimits, "timeoutMs" | "signal"> {
  /** Without it, members are not compared, and nothing is known of their repairs. */
  readonly dataChecks?: DataChecks | undefined;
  readonly report: (line: string) => void;
}

const POLL_MS = 500;

const PROGRESS_MS = 3000;

export class DataWatch {
  readonly #options: DataWatchOptions;
  readonly #startedAt = new Date().toISOString();
  /** When each member that has answered last finished a repair. */
  readonly #lastRepairs = new Map<string, string | undefined>();
  /** By member. */
  readonly #unexplained = new Map<string, string>();
  /** Members that may look healthy without being so. */
  readonly #suspects = new Set<string>();
  readonly #notes: string[] = [];
  /** The member whose disk a fault has changed, until it is intact again, and what was found there. */
  #target: { readonly name: string; finding?: string } | undefined;

  constructor(options: DataWatchOptions) {
    this.#options = options;
  }

  /** Notes the repairs from before the drill. */
  async begin(): Promise<void> {
    for (const { member, repairs, lastRepair } of (await this.#options.dataChecks?.reports()) ?? [])
      if (repairs !== undefined) this.#lastRepairs.set(member, lastRepair?.finishedAt);
  }

  /** Whether damage was found that no fault explains. */
  get hasFindings(): boolean {
    return this.#unexplained.size > 0;
  }

  isSuspect(member: string): boolean {
    return this.#suspects.has(member);
  }

  /** Call this before a disk fault. Rejects with `impossible` if members can be checked, and not all are intact. */
  async requireIntact(): Promise<void> {
    const found = await this.#verify();
    if (found && found.verdict !== "intact")
      throw new DrillError("impossible", `it might destroy the last intact copy (${doubtsOf(found)})`);
  }

  /** `canHide`: the member may catch up and be ready, and still have the damage. */
  expectDamage(name: string, { canHide }: { readonly canHide: boolean }): void {
    this.#target = { name };
    if (canHide) this.#suspects.add(name);
  }

  /**
   * After a disk fault, has the members checked until all are intact. Resolves with whether damage was found. Rejects
   * with `not-settled` if it is not repaired in time.
   */
  async awaitRepair(): Promise<boolean> {
    const target = this.#target;
    if (!target) return false;
    const { timeoutMs, signal, report: log } = this.#options;
    let found: Verification | undefined;
    const missing = async (): Promise<string | undefined> => {
      found = await this.#verify();
      return found && found.verdict !== "intact" ? `all members' data to be intact (${doubtsOf(found)})` : undefined;
    };
    await waitUntilNone(missing, { timeoutMs, signal, log, pollMs: POLL_MS });
    this.#target = undefined;
    const { name, finding } = target;
    if (!found) {
      if (this.isSuspect(name)) this.note(`${name} does not report on its data, and may still be damaged.`);
      return false;
    }
    const couldHide = this.#suspects.delete(name);
    if (finding) this.note(`${name} repaired itself (${finding}).`);
    else if (couldHide)
      this.note(`${name} is intact without a repair: it did not need those bytes, or wrote them anew.`);
    return finding !== undefined;
  }

  /** Adds a sentence to the report of the current fault. */
  note(sentence: string): void {
    this.#notes.push(sentence);
  }

  takeNotes(): string[] {
    return this.#notes.splice(0);
  }

  /** Undefined for a system without `dataChecks`. Rejects only on an abort, so that the drill keeps its report. */
  async compare({ hasEndedEarly }: { readonly hasEndedEarly: boolean }): Promise<Comparison | undefined> {
    if (!this.#options.dataChecks) return undefined;
    const checking = hasEndedEarly ? this.#readReports().then(() => undefined) : this.#verify();
    const found = await checking.catch((error) => {
      this.#options.signal?.throwIfAborted();
      return { verdict: "inconclusive", members: [], reason: reasonOf(error) } as const;
    });
    const reason = hasEndedEarly ? "the drill ended early" : "no member reports on its data";
    return { ...(found ?? { verdict: "skipped", members: [], reason }), unexplained: [...this.#unexplained.values()] };
  }

  /** Undefined if no member has ever answered, as with a version that has no scrubber. */
  async #verify(): Promise<Verification | undefined> {
    const { dataChecks, report } = this.#options;
    await this.#readReports();
    if (!dataChecks || this.#lastRepairs.size === 0) return undefined;
    let nextLineAt = 0;
    const found = await dataChecks.verify((line) => {
      if (performance.now() < nextLineAt) return;
      nextLineAt = performance.now() + PROGRESS_MS;
      report(`comparing the members' data: ${line}`);
    });
    // Without a majority, the intact members are said to differ from the damaged one.
    const isDisputed = found.members.some(({ name, state }) => name === this.#target?.name && state === "differs");
    for (const { name, state, detail } of found.members)
      if (state === "damaged" || (state === "differs" && !isDisputed)) this.#noteFinding(name, "was damaged", detail);
    await this.#readReports();
    return found;
  }

  async #readReports(): Promise<void> {
    for (const { member, repairs, problem, lastRepair } of (await this.#options.dataChecks?.reports()) ?? []) {
      if (repairs === undefined) continue;
      if (problem && problem.state !== "diverged")
        this.#noteFinding(member, "was damaged", `${problem.file}: ${problem.problem}`);
      if (lastRepair && this.#isNewRepair(member, lastRepair.finishedAt))
        this.#noteFinding(member, "repaired itself", `${lastRepair.file}: ${lastRepair.problem}`);
      this.#lastRepairs.set(member, lastRepair?.finishedAt);
    }
  }

  /** Clocks decide only for a member that has joined during the drill, perhaps with a volume from earlier times. */
  #isNewRepair(member: string, finishedAt: string): boolean {
    return this.#lastRepairs.has(member) ? this.#lastRepairs.get(member) !== finishedAt : finishedAt > this.#startedAt;
  }

  #noteFinding(member: string, what: string, detail: string): void {
    if (member === this.#target?.name) this.#target.finding ??= detail;
    else if (!this.#unexplained.has(member))
      this.#unexplained.set(member, `${member} ${what}, which no disk fault explains (${detail}).`);
  }
}
