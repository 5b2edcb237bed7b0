/**
 * Promotes a standby.
 *
 *     preparing ── first seal ──▶ sealing ── all sealed, same digests ──▶ committing ──▶ the store serves
 *         └── on a failure: called off
 *
 * Why two sites never both go on, and a planned move loses nothing:
 *
 * 1. No copy is sealed before the source's archive has a *claim*: a record that asks the source to close, and names the store
 *    that takes its place. Of two claims the later one wins, and each side writes before it looks (prepare.ts). Only a
 *    rehearsal goes without one, and only `--without-archive` without the archive.
 * 2. A planned move seals only once the source has recorded where it has closed, and the copies have come that far.
 * 3. All copies of a shard are sealed at one position, and are committed only if their digests agree.
 * 4. The first seal is the point of no return, unless its member goes missing and the others begin again. Before it, calling
 *    off withdraws the claim, but only if no member can have sealed.
 * 5. Each round begins with what the members and the archive say. So it makes no difference whether this process or an earlier
 *    one has got them there, and a promotion that is taken up again checks that its claim is still the last.
 */
import { formatTime, isAccepted, messageOf } from "@coracle/base";
import { recordPromotion } from "../agent/fence.ts";
import { sleep, within } from "../agent/runtime.ts";
import type { Destination } from "../destination/types.ts";
import { BackupError, isBackupError, MemberError } from "../errors.ts";
import { agreedCopies, nextStep } from "../install/decide.ts";
import { allEnded, type Link } from "../install/links.ts";
import { commit } from "../install/run.ts";
import type { Seal } from "../install/standby-protocol.ts";
import type { InstallJob } from "../install/types.ts";
import { MINUTE_MS } from "../units.ts";
import { cachedArchive } from "./archive-cache.ts";
import { DeadEndError, type PromoteRequest } from "./checks.ts";
import type { StandbyContext } from "./context.ts";
import { copyOf } from "./copies.ts";
import { holdAll } from "./hold.ts";
import { cutPositionOf, sealedJobOf } from "./majority.ts";
import { Members } from "./members.ts";
import { Participants } from "./participants.ts";
import { type Forecast, Preparation } from "./prepare.ts";
import type { PromoteResult } from "./status.ts";
import { tryWriting } from "./try-writing.ts";

const RETRY_MS = 200;
/** How long a member may be away before the copies are sealed, and after. */
const FIND_MEMBERS_MS = MINUTE_MS;
const FINISH_MS = 10 * MINUTE_MS;
/** How long it waits for all members, before it goes on with a majority. One that is left out has to copy everything. */
const ALL_MEMBERS_MS = 5000;
const LINEAGE_TIMEOUT_MS = 5000;

export interface PromotionOrder extends PromoteRequest {
  readonly isDryRun: boolean;
  /** Where the promoted store will be archived. */
  readonly recordIn: Destination;
}

/** How far this command knows the promotion to be. From `sealing` on, it can't be called off. */
type Phase = "preparing" | "sealing" | "committing";

export async function promoteStandby(given: StandbyContext, order: PromotionOrder): Promise<PromoteResult> {
  const context = { ...given, destination: cachedArchive(given.destination, given.runtime) };
  await using members = new Members(context);
  return await new Promotion(context, new Participants(members), order).run();
}

class Promotion {
  readonly #context: StandbyContext;
  readonly #members: Participants;
  readonly #order: PromotionOrder;
  readonly #token: string;
  readonly #preparation: Preparation;
  #phase: Phase = "preparing";
  /** Who is left out, and why. */
  #absences: readonly string[] = [];
  readonly #startedAtMs: number;

  constructor(context: StandbyContext, members: Participants, order: PromotionOrder) {
    this.#context = context;
    this.#members = members;
    this.#order = order;
    this.#startedAtMs = context.runtime.wallMs();
    this.#token = context.runtime.newId();
    this.#preparation = new Preparation(context, members, order, this.#token);
  }

  async run(): Promise<PromoteResult> {
    const { runtime, signal, log } = this.#context;
    let [troubleAtMs, lastReason]: [number?, string?] = [];
    for (; ; await sleep(this.#context, RETRY_MS)) {
      try {
        signal.throwIfAborted();
        return await this.#round();
      } catch (error) {
        troubleAtMs ??= runtime.wallMs();
        const limitMs = this.#phase === "preparing" ? FIND_MEMBERS_MS : FINISH_MS;
        const isLate = Math.abs(runtime.wallMs() - troubleAtMs) > limitMs;
        if (!(error instanceof MemberError) || isLate || signal.aborted) throw await this.#explain(error);
        // Members are expected to be away while they restart.
        const isExpected = this.#phase === "committing" && runtime.wallMs() - troubleAtMs < FIND_MEMBERS_MS;
        if (error.message !== lastReason && !isExpected) log(`waiting for the members: ${error.message}`);
        lastReason = error.message;
      }
    }
  }

  async #round(): Promise<PromoteResult> {
    const { system, signal } = this.#context;
    const links = await this.#choose();
    const seal = links.find(({ status }) => status.standby?.seal)?.status.standby?.seal;
    const begun = seal?.job ?? links.map(sealedJobOf).find(Boolean);
    if (this.#order.isDryRun) {
      if (begun) return this.#result(begun, "dry-run");
      const forecast = await this.#preparation.forecast();
      await this.#inOwnArchive((limit) => tryWriting(this.#order.recordIn, system.name, limit));
      return this.#forecast(forecast);
    }
    if (!begun) this.#phase = "preparing";
    const fresh = begun ? undefined : await this.#preparation.run();
    const job = begun ?? fresh?.job;
    if (!job) throw new MemberError("no member knows the promotion");
    if (this.#phase === "preparing") this.#phase = "sealing";
    const step = nextStep(links, job);
    if (typeof step !== "string") throw new MemberError(step.unsuited);
    // A member that comes back while the others commit is sealed too, or they would wait for it.
    const mustSeal = this.#phase === "sealing" || links.some(({ status }) => !status.staged);
    if (step === "stage" && mustSeal) await this.#seal(links, job, seal ?? fresh, { isHeld: !begun });
    await Promise.allSettled(this.#members.others.map((link) => link.call("make-way", { job })));
    await commit(links, job);
    if (nextStep(links, job) !== "done") throw new MemberError("the members have their copies, but don't serve yet");
    await system.firstLoad.onInstalled?.(signal).catch(async (error: unknown) => {
      // The agent takes this step too, and may have been quicker.
      if (await system.firstLoad.isAwaited(signal)) throw error;
    });
    return this.#result(job, "promoted");
  }

  async #choose(): Promise<readonly Link[]> {
    await this.#members.choose();
    const { links, absences } = this.#members;
    if (this.#phase === "committing") return links;
    const isEarly = Math.abs(this.#context.runtime.wallMs() - this.#startedAtMs) < ALL_MEMBERS_MS;
    if (absences.length > 0 && isEarly && !this.#order.isDryRun) throw new MemberError(absences.join("; "));
    this.#absences = absences;
    return links;
  }

  get #warnings(): string[] {
    const absent = `Not all members take part: ${this.#absences.join("; ")}. Each of these copies from the promoted store once it can.`;
    return [...(this.#absences.length > 0 ? [absent] : []), ...this.#preparation.warnings];
  }

  async #seal(
    links: readonly Link[],
    job: InstallJob,
    seal: Seal | undefined,
    { isHeld }: { readonly isHeld: boolean },
  ) {
    const { claim } = job.promotion ?? {};
    if (!isHeld && claim) await this.#preparation.checkStillClaimed(claim);
    const unsealed = links.filter(({ status }) => !status.staged);
    if (!isHeld) await holdAll(unsealed, this.#token);
    const sealOne = async (link: Link): Promise<void> => {
      const position = cutPositionOf(job, link.shard);
      if (seal) await link.call("seal", { ...seal, token: this.#token, position });
      if (link.status.staged) return;
      const [{ isClosed, hold } = {}, copy] = [link.status.standby, copyOf(link)];
      if (isClosed || hold?.token !== this.#token) throw new MemberError(`${link.id} has not sealed its copy`);
      throw new DeadEndError(
        `The promotion can't be finished: ${link.id} has ${copy ? `entry ${copy.position.index}, and not ${position.index}` : "lost its copy"}. ` +
          "Delete this standby, and restore the archive or create it again.",
      );
    };
    await allEnded(unsealed.map(sealOne));
    agreedCopies(links);
    await this.#recordLineage(job);
    this.#phase = "committing";
    this.#context.log("starting the members on their copies");
  }

  /** If that fails, the agent makes up for it. */
  async #recordLineage({ store, promotion }: InstallJob): Promise<void> {
    const { system, runtime } = this.#context;
    const record = async (signal: AbortSignal) =>
      promotion &&
      recordPromotion({ system: system.name, destination: this.#order.recordIn, runtime, signal }, store, promotion);
    await this.#inOwnArchive(record);
  }

  async #inOwnArchive(write: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
    await within(this.#context, LINEAGE_TIMEOUT_MS, write).catch((error: unknown) => {
      this.#preparation.warnings.add(`The promoted store can't be backed up: ${messageOf(error)}`);
    });
  }

  async #explain(cause: unknown): Promise<unknown> {
    if (cause instanceof DeadEndError) return cause;
    const isRefusal = isBackupError(cause, "refused") && !this.#context.signal.aborted;
    const unfinished = isRefusal ? undefined : "The promotion is not finished. Run the same command again.";
    const advice = this.#phase === "preparing" ? await this.#preparation.callOff(cause) : unfinished;
    const needed = this.#members.survey?.sizes ? "a majority of each shard's members" : "all members";
    const problem = cause instanceof MemberError ? `A promotion needs ${needed}: ${cause.message}.` : messageOf(cause);
    const code = isBackupError(cause) ? cause.code : "unavailable";
    return new BackupError(code, advice ? `${problem}\n${advice}` : problem, { cause });
  }

  #forecast({ parent, completeAtMs, aliveForMs, sourceBackups }: Forecast): PromoteResult {
    const { kind } = this.#order;
    const warnings = this.#warnings;
    const maxLossMs = kind === "planned" ? 0 : Math.max(0, this.#context.runtime.wallMs() - completeAtMs);
    const alive =
      `The source still counts as alive. The promotion would wait up to ${Math.ceil(aliveForMs / 1000)} s, and refuse if it writes ` +
      "to its archive meanwhile. For a source that runs, use --planned.";
    if (kind === "failover" && !isAccepted(this.#order, "--allow-live-source") && aliveForMs > 0) warnings.push(alive);
    const until = `${formatTime(completeAtMs)}, ${(maxLossMs / 1000).toFixed(1)} s ago`;
    const sentence = {
      planned: `Store ${parent} would be closed first, so no write would be lost.`,
      failover: `The promoted store would have all that store ${parent} had acknowledged by ${until}. Any later write would be lost.`,
      rehearsal: `The rehearsal would serve store ${parent} as of ${until}. The source would not be touched.`,
    }[kind];
    const text = [...warnings, sentence].join("\n");
    return {
      text,
      outcome: "dry-run",
      kind,
      store: null,
      parent,
      completeAtMs,
      maxLossMs,
      warnings,
      sourceBackups,
      closes: this.#preparation.closes,
    };
  }

  #result({ store, source, promotion }: InstallJob, outcome: "promoted" | "dry-run"): PromoteResult {
    const { kind = "failover", atMs = 0 } = promotion ?? {};
    const warnings = this.#warnings;
    const until = `all that store ${source.store} had acknowledged by ${formatTime(source.timeMs)}`;
    const content = {
      planned: `It has every write of store ${source.store}, which is closed.`,
      failover: `It has ${until}. If that store returns, it closes itself.`,
      rehearsal: `It is a rehearsal with ${until}. The source was not touched.`,
    }[kind];
    const lead =
      outcome === "promoted"
        ? `Promoted to store ${store}.`
        : `The promotion to store ${store} has begun, and would be finished.`;
    return {
      ...{ text: [...warnings, `${lead} ${content}`].join("\n"), outcome, kind, store, parent: source.store, warnings },
      completeAtMs: source.timeMs,
      closes: this.#preparation.closes,
      maxLossMs: kind === "planned" ? 0 : Math.max(0, atMs - source.timeMs),
    };
  }
}
