/**
 * The part of a promotion that can be called off. Its steps, and why each comes where it does:
 *
 * 1. Check that the source is gone, unless the move is planned. Nothing is changed yet.
 * 2. Hold the members, so that from now on only this command moves their copies.
 * 3. Give them the rest of the archive, and check that the copies make a store. All that can be tried comes before the
 *    claim, since that closes the source.
 * 4. Write the claim. In a planned move, wait until the source has recorded where it has closed.
 * 5. Give them what the source has archived meanwhile, and make that durable. Only then are their positions, the *cut*, final.
 * 6. Record the cut, and then look whether the claim is still the last. A source that opens again does the same in turn, so at
 *    least one of the two sees the other.
 */
import { formatTime, isAccepted, messageOf, needing } from "@coracle/base";
import { sleep, within } from "../agent/runtime.ts";
import type { Catalogue } from "../catalogue/types.ts";
import { BackupError, isBackupError, MemberError } from "../errors.ts";
import type { Claim, Cut, Outcome, PromotionFacts, Promotions } from "../format/promotions.ts";
import type { PromotionKind } from "../format/records.ts";
import type { Seal } from "../install/standby-protocol.ts";
import { recordsOf } from "../succession/records.ts";
import { signed } from "../succession/signatures.ts";
import { afterAll, CLAIM_LIFE_MS, isEnding, outcomeOf } from "../succession/who-serves.ts";
import { overtakerOf, tokensOf } from "./attempts.ts";
import {
  aliveForMs,
  checkMembers,
  checkSource,
  completeAtMsOf,
  cutOf,
  DeadEndError,
  oldestEnd,
  type PromoteRequest,
  refusal,
  type SourceCheck,
  shortfallsOf,
  shortOf,
} from "./checks.ts";
import type { StandbyContext } from "./context.ts";
import { copiesOf, factsOf } from "./copies.ts";
import { checkHeld, drain, OvertakenError } from "./drain.ts";
import { holdAll, releaseAll } from "./hold.ts";
import type { MemberGroup } from "./members.ts";
import { newestTip } from "./next-step.ts";
import { type SourceBackups, sourceBackupsOf } from "./source-backups.ts";
import { type SourceArchive, SourceReader } from "./source-reader.ts";
import { tryWriting } from "./try-writing.ts";
import { withdraw } from "./withdraw.ts";

const POLL_MS = 250;
/** A promotion that may do without the archive waits no longer for a bucket. */
const FORCED_TIMEOUT_MS = 8000;
const ARCHIVE_TIMEOUT_MS = 60_000;
/**
 * The source looks for claims every five seconds, and may be in a failover.
 * @limit backups: how long `coracle promote --planned` waits for the original store to stop serving | the promotion is
 * canceled
 */
const CLOSE_TIMEOUT_MS = 60_000;

export interface Forecast {
  readonly parent: string;
  readonly completeAtMs: number;
  /** For how much longer the source counts as alive. */
  readonly aliveForMs: number;
  readonly sourceBackups?: SourceBackups;
}

export class Preparation {
  readonly warnings = new Set<string>();
  /** Another store than the source, which it closes. */
  closes: string | undefined;
  readonly #context: StandbyContext;
  readonly #members: MemberGroup;
  readonly #request: PromoteRequest;
  readonly #reader: SourceReader;
  readonly #token: string;
  #isHolding = false;
  #isArchiveAway = false;
  /** Set from just before the claim is written. */
  #claimed: Claim | undefined;
  #check: SourceCheck | undefined;
  /** The holds of earlier commands, and its own. */
  readonly #tokens = new Set<string>();

  constructor(context: StandbyContext, members: MemberGroup, request: PromoteRequest, token: string) {
    this.#context = context;
    this.#members = members;
    this.#request = request;
    this.#reader = new SourceReader(context);
    this.#token = token;
    this.#tokens.add(token);
  }

  /** Changes nothing, but tries the right to write a claim. */
  async forecast(): Promise<Forecast> {
    const { links } = this.#members;
    const { archive, catalogue, check } = await this.#look();
    if (!archive || !catalogue) {
      const cut = this.#review(undefined);
      return { parent: cut.store, completeAtMs: completeAtMsOf(cut, undefined), aliveForMs: 0 };
    }
    const { system, destination, recipients, signal } = this.#context;
    if (this.#request.kind !== "rehearsal")
      await this.#unlessAway("written", () => tryWriting(destination, system.name, signal));
    const { store } = archive.source;
    const review = this.#reviewCopies(store);
    if (copiesOf(links, store).length < links.length)
      this.warnings.add("Not every member has a copy, so the promotion would first load a base backup.");
    else if (review && "unsuited" in review)
      this.warnings.add(`As the copies are now, it would fail: ${review.unsuited}.`);
    return {
      parent: store,
      completeAtMs: oldestEnd(catalogue),
      aliveForMs: check?.isResumed ? 0 : aliveForMs(catalogue, links),
      sourceBackups: sourceBackupsOf(catalogue, recipients),
    };
  }

  /** Leaves the members held, durable and in step. It can be repeated after a `MemberError`. */
  async run(): Promise<Seal> {
    const { archive, catalogue: first, check } = await this.#look();
    const kind = await this.#kindOf(archive, first, check);
    await this.#hold();
    let catalogue = await this.#drain(archive);
    const { store: parent } = this.#review(catalogue);
    const claim = kind === "rehearsal" ? undefined : await this.#claim(archive, parent);
    const closed = kind === "planned" && claim ? await this.#untilClosed(claim, parent) : undefined;
    if (claim && catalogue) catalogue = await this.#drainUpTo(archive, closed);
    const cut = await this.#finalCut(catalogue, closed);
    const promotion: PromotionFacts = { kind, claim, cut, atMs: this.#context.runtime.wallMs() };
    if (claim) await this.#announce(claim, promotion);
    const id = claim?.job ?? this.#newJobId();
    const source = { store: cut.store, timeMs: completeAtMsOf(cut, catalogue) };
    const { store = id, sizes } = this.#members.survey ?? {};
    const job = { id, store, source, bases: [], promotion, continuesSource: sizes !== undefined };
    return { job, shards: factsOf(this.#members.links, cut.store) };
  }

  /** For a promotion that has sealed copies: throws if the source has been opened again since. */
  async checkStillClaimed(claim: Claim): Promise<void> {
    const promotions = await this.#ask(() => this.#reader.records.load()).catch(() => undefined);
    const { runtime } = this.#context;
    const last = promotions && overtakerOf(promotions, claim, runtime.wallMs());
    if (!promotions || !last) return;
    if (!isAccepted(this.#request, "--close-other-store"))
      throw new DeadEndError(
        `Store ${last.store} has claimed this one's place at ${formatTime(last.atMs)}, and the copies here can follow it no more. ` +
          "Delete this standby, and create it again. With --close-other-store, it closes that store instead, whose later writes it lacks.",
      );
    this.closes = last.store;
    this.warnings.add(`This closes store ${last.store}, and has none of its writes since ${formatTime(last.atMs)}.`);
    const record = {
      ...claim,
      job: undefined,
      signatures: undefined,
      id: runtime.newId(),
      atMs: afterAll(promotions.claim, runtime.wallMs()),
    };
    await this.#reader.records.write({ kind: "claim", record });
  }

  /** Lets the members follow again, and the source serve. Resolves with a sentence if there is anything to say. */
  async callOff(cause: unknown): Promise<string | undefined> {
    const { system, signal } = this.#context;
    if (cause instanceof OvertakenError || !this.#isHolding) return undefined;
    const { links, missing } = this.#members;
    const isFree = missing.length === 0 && !signal.aborted && (await releaseAll(links, this.#token).catch(() => false));
    const { earlier = [], holder } = this.#check ?? {};
    const claims = [...earlier.filter(({ id }) => id !== this.#token), ...(this.#claimed ? [this.#claimed] : [])];
    if (claims.length === 0) return undefined;
    if (isFree && holder && (await this.#withdraw(claims, holder)))
      return "The claim was withdrawn, so the source opens again if it has closed for that.";
    return `The source may be closed. Run this command again, or open the source with coracle promote ${system.name} in its own cluster.`;
  }

  async #look(): Promise<{ archive?: SourceArchive; catalogue?: Catalogue | undefined; check?: SourceCheck }> {
    const { links } = this.#members;
    const { location, runtime } = this.#context;
    checkMembers(links);
    for (const token of tokensOf(links)) this.#tokens.add(token);
    const archive = await this.#unlessAway("read", () => this.#reader.readAll(links));
    if (!archive) return {};
    const check = checkSource(archive, this.#request, { location, tokens: this.#tokens, nowMs: runtime.wallMs() });
    const forked = this.#request.kind === "rehearsal" ? undefined : archive.source.forkedStore;
    [this.#check, this.closes] = [check, check.rival?.store ?? forked];
    for (const warning of check.warnings) this.warnings.add(warning);
    return { archive, check, catalogue: archive.catalogues.find(({ store }) => store === archive.source.store) };
  }

  /** A failover that finds the source alive is refused, unless it takes up an interrupted move. */
  async #kindOf(archive?: SourceArchive, catalogue?: Catalogue, check?: SourceCheck): Promise<PromotionKind> {
    const { kind } = this.#request;
    const mayBeAlive = isAccepted(this.#request, "--allow-live-source");
    if (!archive || !catalogue || kind !== "failover" || mayBeAlive || !(await this.#isAlive(archive, catalogue)))
      return kind;
    if (check?.isResumed) return "planned";
    throw this.#alive();
  }

  async #hold(): Promise<void> {
    this.#isHolding = true;
    await holdAll(this.#members.links, this.#token);
    if (this.#members.links.some(({ status }) => status.standby?.seal))
      throw new MemberError("another command has sealed a copy");
  }

  async #finalCut(catalogue: Catalogue | undefined, closed: Outcome | undefined): Promise<Cut> {
    await checkHeld(this.#members, this.#token);
    await holdAll(this.#members.links, this.#token);
    const cut = this.#review(catalogue);
    if (closed && shortOf(cut, closed.shards).length > 0)
      throw new MemberError("a member has lost the end of its copy");
    return cut;
  }

  /** Watches the archive until it grows, or the source is overdue. */
  async #isAlive({ source }: SourceArchive, first: Catalogue): Promise<boolean> {
    const { runtime, log, signal } = this.#context;
    const leftMs = aliveForMs(first, this.#members.links);
    if (leftMs > 0) log(`waiting up to ${Math.ceil(leftMs / 1000)} s for a sign of life from the source`);
    for (const endMs = runtime.wallMs() + leftMs; runtime.wallMs() < endMs;) {
      await sleep(this.#context, Math.min(2 * POLL_MS, endMs - runtime.wallMs()));
      signal.throwIfAborted();
      const catalogue = await this.#unlessAway("read", () => this.#reader.catalogue(source));
      if (catalogue && newestTip(catalogue).untilMs !== newestTip(first).untilMs) return true;
    }
    return false;
  }

  #alive(): BackupError {
    return refusal(
      "The source is alive: it has just written to its archive. To move here without a loss, add --planned. " +
        "To try the standby beside it, add --rehearsal. --allow-live-source takes over at once, and loses its last writes.",
    );
  }

  /** Undefined if it goes on without the archive. */
  async #drain(archive: SourceArchive | undefined): Promise<Catalogue | undefined> {
    if (!archive) return undefined;
    const { source } = archive;
    const read = () => this.#ask(() => this.#reader.catalogue(source));
    const order = { token: this.#token, source, read };
    const drained = await drain(this.#context, this.#members, order).catch((error: unknown) =>
      this.#away("read", error),
    );
    for (const problem of drained?.problems ?? []) this.#objectTo(problem);
    return drained?.catalogue;
  }

  /** A replicated bucket may have the source's record before its last segments. */
  async #drainUpTo(archive: SourceArchive | undefined, closed: Outcome | undefined): Promise<Catalogue | undefined> {
    const { runtime } = this.#context;
    for (const endMs = runtime.wallMs() + CLOSE_TIMEOUT_MS; ; await sleep(this.#context, POLL_MS)) {
      const catalogue = await this.#drain(archive);
      const short = closed ? shortOf(cutOf(this.#members.links, catalogue), closed.shards) : [];
      if (short.length === 0) return catalogue;
      if (runtime.wallMs() >= endMs)
        throw refusal(`The last writes of the source's shard ${short.join(", ")} have not arrived.`);
    }
  }

  #review(catalogue: Catalogue | undefined): Cut {
    const cut = cutOf(this.#members.links, catalogue);
    for (const shortfall of catalogue ? shortfallsOf(cut, catalogue) : []) this.#objectTo(shortfall);
    const review = this.#reviewCopies(cut.store);
    if (review && "unsuited" in review) throw refusal(`The copies make no store: ${review.unsuited}.`);
    return cut;
  }

  #reviewCopies(store: string) {
    const { links, survey } = this.#members;
    const review = survey?.reviewStandby?.(factsOf(links, store));
    if (review && "notes" in review) for (const note of review.notes ?? []) this.warnings.add(note);
    return review;
  }

  #objectTo(problem: string): void {
    if (this.#request.kind === "planned") throw refusal(problem);
    const harm = "--discard-newer-writes";
    if (!isAccepted(this.#request, harm))
      throw needing(refusal(`${problem} To promote what the members have, add ${harm}.`), harm);
    this.warnings.add(problem);
  }

  async #claim(archive: SourceArchive | undefined, parent: string): Promise<Claim> {
    const line = archive?.source.line ?? copiesOf(this.#members.links)[0]?.line ?? [parent];
    // A store that has begun on empty disks is in no line of the one before it.
    const parents = [...new Set([...line, ...[archive?.source.forkedStore ?? []].flat()])];
    const before = this.#claimed;
    const claim = before ?? (await this.#newClaim(archive, parents));
    this.#claimed = claim;
    if (!archive) return claim;
    await this.#unlessAway("written", () => this.#reader.records.write({ kind: "claim", record: claim })).catch(
      (error: unknown) => {
        // After a timeout, it may still arrive.
        if (isBackupError((error as Error).cause, "denied")) this.#claimed = before;
        throw error;
      },
    );
    // Only now, so that a source which has closed for them does not open in between.
    const { earlier = [], holder } = this.#check ?? {};
    const others = earlier.filter(({ id }) => id !== claim.id);
    if (holder) await this.#withdraw(others, holder);
    return claim;
  }

  #newClaim(archive: SourceArchive | undefined, parents: readonly string[]): Promise<Claim> {
    const { runtime, location, system, identities } = this.#context;
    const job = this.#newJobId();
    const store = this.#members.survey?.store ?? job;
    const atMs = afterAll(archive?.promotions.claim ?? [], runtime.wallMs());
    // The source's clock may be ahead.
    const sourceMs = Math.max(0, ...copiesOf(this.#members.links).map(({ untilMs }) => untilMs));
    const endsAtMs = Math.max(runtime.wallMs(), sourceMs) + CLAIM_LIFE_MS;
    const claim = { atMs, id: this.#token, store, location, line: [store, ...parents], job, endsAtMs };
    return signed(system.name, identities, { ...claim, url: this.#request.recordIn?.url });
  }

  #withdraw(claims: readonly Claim[], holder: SourceCheck["holder"]): Promise<boolean> {
    return this.#ask(() => withdraw(this.#context, this.#reader.records, claims, holder)).then(
      () => true,
      () => false,
    );
  }

  async #untilClosed(claim: Claim, parent: string): Promise<Outcome> {
    const { runtime, log } = this.#context;
    log("waiting for the source to close");
    for (
      const endMs = runtime.wallMs() + CLOSE_TIMEOUT_MS;
      runtime.wallMs() < endMs;
      await sleep(this.#context, POLL_MS)
    ) {
      await checkHeld(this.#members, this.#token);
      await holdAll(this.#members.links, this.#token);
      const promotions = await this.#ask(() => this.#reader.records.load());
      this.#checkIsLast(promotions, claim);
      const closed = outcomeOf(promotions.closed, claim, [parent]);
      if (closed) return closed;
    }
    throw refusal(
      `The source has not closed within ${CLOSE_TIMEOUT_MS / 1000} s. See coracle status in its cluster. If it is lost, promote without --planned.`,
    );
  }

  /** The record comes first and the look second, so a source that opens again sees the one, or is seen by the other. */
  async #announce(claim: Claim, facts: PromotionFacts): Promise<void> {
    if (this.#isArchiveAway) return;
    const promotions = await this.#unlessAway("written", async () => {
      for (const record of recordsOf(facts).slice(1)) await this.#reader.records.write(record);
      return this.#reader.records.load();
    });
    if (promotions) this.#checkIsLast(promotions, claim);
  }

  #checkIsLast(promotions: Promotions, claim: Claim): void {
    const last = overtakerOf(promotions, claim, this.#context.runtime.wallMs());
    if (!last) return;
    throw refusal(
      isEnding(last)
        ? "The promotion was called off."
        : `Store ${last.store} has claimed the source's place meanwhile.`,
    );
  }

  #newJobId(): string {
    const { runtime } = this.#context;
    return [runtime.newId(), runtime.newId(), runtime.newId()].join("").slice(0, 32);
  }

  #ask<T>(request: () => Promise<T>): Promise<T> {
    const isOptional = isAccepted(this.#request, "--without-archive");
    return within(this.#context, isOptional ? FORCED_TIMEOUT_MS : ARCHIVE_TIMEOUT_MS, request);
  }

  #unlessAway<T>(verb: "read" | "written", request: () => Promise<T>): Promise<T | undefined> {
    return this.#ask(request).catch((error: unknown) => this.#away(verb, error));
  }

  /** Throws, unless the promotion is to go on without the archive. */
  #away(verb: "read" | "written", cause: unknown): undefined {
    this.#context.signal.throwIfAborted();
    if (cause instanceof MemberError || !isBackupError(cause) || cause.code === "refused") throw cause;
    const problem = `The source's archive can't be ${verb}: ${messageOf(cause)}`;
    const { kind } = this.#request;
    if (isAccepted(this.#request, "--without-archive") && kind !== "planned") {
      this.#isArchiveAway = true;
      return void this.warnings.add(kind === "rehearsal" ? problem : `${problem} ${UNTOLD}`);
    }
    const advice =
      kind === "planned" ? "" : " --without-archive promotes what the members have, without closing the source.";
    throw new BackupError(cause.code, `${problem}${advice} Nothing was promoted.`, { cause });
  }
}

const UNTOLD = "The source learns of the promotion only once the agent can write there.";
