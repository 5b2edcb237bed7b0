/**
 * Carries out a plan: stage, compare, record the lineage, commit. Each round begins with what the members say, so it makes
 * no difference whether this process or an earlier one has got them there.
 */
import { recordParent } from "../agent/claim.ts";
import { claimForRestore, isWorthKeeping, type RestoredLine, tellRestoredMembers } from "../agent/restored.ts";
import { systemRuntime } from "../agent/runtime.ts";
import { storeRunningAt } from "../catalogue/lineage.ts";
import { loadStores } from "../catalogue/load.ts";
import { BackupError, MemberError } from "../errors.ts";
import { diskIdOf } from "../format/names.ts";
import { locationOf } from "../location.ts";
import { checked } from "../recovery/fetch.ts";
import { warnOfLostLineage } from "../recovery/restore.ts";
import { openScratch } from "../scratch.ts";
import type { InstallSurvey, InstallSystem, Unsuited } from "../source.ts";
import { MINUTE_MS } from "../units.ts";
import { agreedCopies, awaitsCommit, inShard, nextStep, stagedBytesOf } from "./decide.ts";
import { feedShard } from "./feed.ts";
import { allEnded, type Link, withLinks } from "./links.ts";
import { type InstallOptions, type InstallPlan, readerOf } from "./plan.ts";
import { InstallReport } from "./report.ts";
import type { InstallJob } from "./types.ts";

/**
 * Longer than the kubelet's longest pause between two starts of a container.
 * @limit backups: how long a restore onto empty disks waits for a member that is down | the restore fails. Run the
 * command again to resume
 */
const MAX_IDLE_MS = 10 * MINUTE_MS;

type Verdict = ReturnType<InstallSurvey["review"]>;

/** Resolves once the store serves. With `Unsuited`, no member was told to commit. */
export async function runPlan(
  system: InstallSystem,
  plan: InstallPlan,
  options: InstallOptions & { readonly signal: AbortSignal },
): Promise<{ readonly summary: string | undefined; readonly sizeBytes: number } | Unsuited> {
  const { job, recovery } = plan;
  const report = new InstallReport();
  let summary: string | undefined;
  let restored: RestoredLine | undefined;
  let mayHaveCommitted = plan.shards.length === 0;
  const round = async (links: readonly Link[], survey: InstallSurvey) => {
    const step = nextStep(links, job);
    if (typeof step !== "string") return step;
    if (step === "stage") {
      // Also with copies from an earlier command, since an empty store may have opened again.
      if (!mayHaveCommitted || !links.every((link) => awaitsCommit(link, job))) await stage(links, plan, report);
      const verdict = await review(links, job, survey);
      if ("unsuited" in verdict) return verdict;
      if (!mayHaveCommitted)
        restored = (await recordDescent(plan, options).catch(warnOfLostLineage(options))) ?? undefined;
      [summary, mayHaveCommitted] = [verdict.summary, true];
    }
    report.committing();
    await commit(links, job);
    if (nextStep(links, job) === "done") return { summary, sizeBytes: stagedBytesOf(links) };
    throw new MemberError("the members have their copies, but don't serve yet");
  };
  const onTrouble = (cause: MemberError): void => {
    if (report.idleMs > MAX_IDLE_MS) throw unfinished(cause.message);
    report.waiting(cause.message);
  };
  const outcome = await report.progress.reportDuring(recovery.access.log, () =>
    withLinks(system, { shard: job.shard, signal: options.signal, onTrouble }, round),
  );
  // Clients may be writing by now, so no other way may take over.
  if ("unsuited" in outcome && mayHaveCommitted) throw unfinished(outcome.unsuited);
  if (restored && isWorthKeeping(restored))
    await tellMembers(plan, restored, options).catch(warnOfLostLineage(options));
  return outcome;
}

async function tellMembers({ recovery }: InstallPlan, restored: RestoredLine, options: InstallOptions): Promise<void> {
  await using context = await openScratch(options);
  await using source = await recovery.system.connect(context);
  await tellRestoredMembers({ runtime: systemRuntime, signal: context.signal }, source, restored);
}

const unfinished = (reason: string): BackupError =>
  new BackupError(
    "timeout",
    `The restore gets no further: ${reason}\nThe members keep what they have. See coracle status, and run the same command again.`,
  );

async function stage(links: readonly Link[], { recovery, job, shards }: InstallPlan, report: InstallReport) {
  const readers = shards.map(({ route }) => readerOf(recovery, route));
  const failed = new AbortController();
  const onAnswer = (): void => {
    failed.signal.throwIfAborted();
    report.staging(links, shards);
  };
  const feeds = readers.map((reader) => feedShard(inShard(links, reader.history.shard), reader, job, onAnswer));
  await Promise.all(feeds.map((feed) => feed.catch((error: unknown) => failed.abort(error))));
  // A write has got into one shard, so the others must not go on refusing clients.
  if (links.some(({ status }) => status.kind === "occupied")) await discard(links, job);
  // A member that is away is no reason to read the rest of the archive for faults.
  if (failed.signal.reason instanceof MemberError) throw failed.signal.reason;
  await checked(readers, async () => failed.signal.throwIfAborted());
}

/** Copies that don't pass are deleted. */
async function review(links: readonly Link[], job: InstallJob, survey: InstallSurvey): Promise<Verdict> {
  let verdict: Verdict | undefined;
  try {
    verdict = survey.review(agreedCopies(links));
    return verdict;
  } finally {
    if (!verdict || "unsuited" in verdict) await discard(links, job);
  }
}

const discard = (links: readonly Link[], job: InstallJob) =>
  Promise.allSettled(links.map((link) => link.call("discard", { jobId: job.id })));

export async function commit(links: readonly Link[], job: InstallJob): Promise<void> {
  const order = (link: Link) =>
    link.call("commit", { jobId: job.id, members: inShard(links, link.shard).map(({ id }) => id) });
  await allEnded(links.filter((link) => awaitsCommit(link, job)).map(order));
}

/** Before the commit, so that the store never serves without it. It can't ask the members who they will be. */
async function recordDescent(
  { job, recovery }: InstallPlan,
  options: InstallOptions & { readonly signal: AbortSignal },
): Promise<RestoredLine | undefined> {
  const { recordIn: destination, location, signal, identities } = options;
  if (!destination) return undefined;
  const context = { system: recovery.system.name, destination, runtime: systemRuntime, signal };
  const family = await loadStores(context, context.system, (store) => diskIdOf(store) === diskIdOf(job.store));
  const record = { reason: "restore", store: job.source.store, untilMs: job.source.timeMs, shard: job.shard } as const;
  const store = storeRunningAt(family, location)?.store ?? job.store;
  const restore = { store, parent: job.source.store, isConfirmed: !options.isUnattended };
  const here = { location: location ?? locationOf(recovery.system, process.env), identities, log: options.log };
  const restored = job.shard === undefined ? await claimForRestore({ ...context, ...here }, restore) : undefined;
  await recordParent(context, store, record);
  return restored;
}
