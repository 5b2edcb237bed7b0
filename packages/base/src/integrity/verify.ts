/** Has all members of a system check their data now, and follows them until there is a verdict. */
import { setTimeout as delay } from "node:timers/promises";
import { reasonOf } from "../errors.ts";
import { assess, findingIn, findingOf, type Observation, type Verification } from "./assess.ts";
import type { IntegrityReport } from "./report.ts";

/** A member that runs `monitorIntegrity` of `@coracle/pod`. All calls must end by themselves. */
export interface VerifyTarget {
  readonly name: string;
  report(): Promise<IntegrityReport>;
  requestCheck(): Promise<{ readonly run: string; readonly check: number }>;
  /** Whether a member that does not answer is gone for good, as after a scale-in. Must not reject. */
  isRemoved?(): Promise<boolean>;
}

export interface VerifyOptions {
  /** How long to wait while no member makes progress; default 60 s. */
  readonly timeoutMs?: number | undefined;
  /** Between the first polls; later ones are up to four times as far apart. Default 250 ms. */
  readonly pollMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called whenever the line changes. */
  readonly onProgress?: ((line: string) => void) | undefined;
}

/** A failover, or a replica that catches up, spoils a comparison. So it is tried this often. */
const MAX_ROUNDS = 4;
/** Before the second round, and twice as many before the third. */
const PAUSE_POLLS = 4;
const POLLS_PER_SLOWDOWN = 4;
const MAX_SLOWDOWN = 4;
const RATE_AFTER_MS = 2000;
/** A member that restarts again and again is not followed for ever. */
const MAX_REQUESTS = 2 * MAX_ROUNDS;

/** Rejects only if `signal` aborts. */
export async function verifyMembers(
  targets: readonly VerifyTarget[],
  options: VerifyOptions = {},
): Promise<Verification> {
  const { pollMs = 250, signal } = options;
  const checks = targets.map((target) => new MemberCheck(target));
  for (let round = 1; ; round++) {
    const hasEnded = await follow(checks, { ...options, pollMs });
    const result = assess(checks);
    if (result.verdict !== "inconclusive" || !hasEnded || round === MAX_ROUNDS) return result;
    await delay(round * PAUSE_POLLS * pollMs, undefined, signal && { signal });
    const groups = new Set(result.members.filter(({ state }) => state === "unchecked").map(({ group }) => group));
    for (const check of checks) if (groups.has(check.report?.group ?? "")) check.repeat();
  }
}

/** Resolves with true once all checks have ended, and with false at the timeout. */
async function follow(checks: readonly MemberCheck[], options: VerifyOptions & { pollMs: number }): Promise<boolean> {
  const { timeoutMs = 60_000, pollMs, signal, onProgress } = options;
  let polls = 0;
  let last = { line: "", position: "", movedAt: 0 };
  for (;;) {
    await Promise.all(checks.map((check) => check.poll()));
    const waiting = checks.filter(({ hasEnded }) => !hasEnded);
    if (waiting.length === 0) return true;
    const line = waiting.map(({ name, pending }) => `${name}: ${pending}`).join(", ");
    if (line !== last.line) onProgress?.(line);
    const position = waiting.map(({ name, progress }) => `${name} ${progress}`).join();
    last = { line, position, movedAt: position === last.position ? last.movedAt : performance.now() };
    if (performance.now() - last.movedAt > timeoutMs) return false;
    // A poll costs each member and the API server some milliseconds, so a long check is asked less often.
    const slowdown = Math.min(MAX_SLOWDOWN, 1 + polls++ / POLLS_PER_SLOWDOWN);
    await delay(slowdown * pollMs, undefined, signal && { signal });
  }
}

/** A check has stages that count different things, so its rate is a share too. */
function describeProgress(share: number, elapsedMs: number): string {
  const percent = 100 * share;
  const rate = Number((percent / (elapsedMs / 1000)).toPrecision(2));
  return `${Math.floor(percent)} % checked${share > 0 && elapsedMs >= RATE_AFTER_MS ? ` (${rate} %/s)` : ""}`;
}

class MemberCheck implements Observation {
  readonly name: string;
  report: IntegrityReport | undefined;
  finding: Observation["finding"];
  pending: string | undefined = "not asked yet";
  progress = 0;
  hasEnded = false;
  readonly #target: VerifyTarget;
  #request: { readonly run: string; readonly check: number } | undefined;
  #requestedAtMs = 0;
  #requests = 0;
  #repairsBefore: number | undefined;

  constructor(target: VerifyTarget) {
    this.#target = target;
    this.name = target.name;
  }

  repeat(): void {
    this.#request = undefined;
    this.hasEnded = false;
  }

  /** Also after the check has ended: the leader's comparison may still blame this member, and chains' digests move on. */
  async poll(): Promise<void> {
    try {
      this.report = await this.#target.report();
      this.#repairsBefore ??= this.report.repairs;
      this.finding ??= findingIn(this.report, this.#repairsBefore);
      if (this.finding) this.hasEnded = true;
      else if (!this.hasEnded) await this.#advance(this.report);
    } catch (error) {
      if (this.hasEnded) return;
      if (await this.#target.isRemoved?.()) this.#end("it was removed meanwhile");
      else this.pending = `no answer (${reasonOf(error)})`;
    }
  }

  async #advance({ run, lastCheck, progress = 0 }: IntegrityReport): Promise<void> {
    if (this.#request?.run !== run) {
      if (this.#requests === MAX_REQUESTS) return this.#end("it restarts during each check");
      this.#request = await this.#target.requestCheck();
      this.#requestedAtMs = performance.now();
      this.#requests++;
      this.progress = 0;
    } else if (lastCheck && lastCheck.number >= this.#request.check) {
      // A member that ignores damage reports no problem.
      this.finding = findingOf(lastCheck.damage);
      return this.#end(lastCheck.failure);
    } else this.progress = progress;
    this.pending = describeProgress(this.progress, performance.now() - this.#requestedAtMs);
  }

  #end(failure: string | undefined): void {
    this.pending = failure;
    this.hasEnded = true;
  }
}
