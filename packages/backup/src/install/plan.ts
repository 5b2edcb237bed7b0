/** Finds out whether the members can install a backup themselves, and which job that is. It changes nothing. */
import { randomBytes } from "node:crypto";
import { newestMoment, type Route, sizeOf } from "../catalogue/coverage.ts";
import { isBackupError } from "../errors.ts";
import { diskIdOf } from "../format/names.ts";
import { prepareRecovery, type Recovery } from "../recovery/fetch.ts";
import { HistoryReader } from "../recovery/history.ts";
import type { RestoreBackupOptions } from "../recovery/restore.ts";
import { findUnlistedBases } from "../recovery/unlisted.ts";
import type { BackupSystem, InstallSurvey, Unsuited } from "../source.ts";
import { checkRoom, findJob, nextStep, routesOfJob, shardsOf, whyKeptRunning, whyNotNeeded } from "./decide.ts";
import type { Member } from "./links.ts";
import type { ShardWork } from "./report.ts";
import type { InstallJob } from "./types.ts";

export interface InstallOptions extends RestoreBackupOptions {
  /** Go on with the moment that the members have begun, although the archive's newest has moved on. */
  readonly keepsMoment?: boolean | undefined;
  /** How long a member may be missing before anything is sent. The result is then `Unsuited`. Default: 30 s. */
  readonly findMembersMs?: number | undefined;
}

export interface InstallPlan {
  readonly recovery: Recovery;
  readonly job: InstallJob;
  /** Empty once the members have their copies, and some have committed them. */
  readonly shards: readonly (ShardWork & { readonly route: Route })[];
  readonly isFinished: boolean;
  /** Whether an earlier command has begun to stage this job. */
  readonly isResumed?: boolean;
  readonly warnings: readonly string[];
}

export async function planFor(
  system: BackupSystem,
  options: InstallOptions,
  members: readonly Member[],
  survey: InstallSurvey,
): Promise<InstallPlan | Unsuited> {
  const { shard } = options;
  const needless = whyNotNeeded(members, Date.now());
  if (needless) return needless;
  const recovery = await prepare(system, options, members);
  const { plan } = recovery;
  const choices = plan.routes.filter(([{ base }]) => base.shard === (shard ?? base.shard));
  const best = choices.map(([route]) => route);
  const begun = findJob(members, plan, shard);
  const fresh = newJob(recovery, best, survey.store);
  const step = whyKeptRunning(members, begun ?? fresh) ?? nextStep(members, begun ?? fresh);
  if (typeof step !== "string") return step;
  if (begun && step !== "stage") return { recovery, job: begun, shards: [], isFinished: step === "done", warnings: [] };

  const [archived, running] = [shardsOf(best.map(({ base }) => base)).join(", "), shardsOf(members).join(", ")];
  if (archived !== running) return { unsuited: `the backup has the shards ${archived}, and the store ${running}` };
  // An earlier moment would look to the agent like old disks.
  const isOwnNewest =
    diskIdOf(plan.catalogue.store) === survey.store && plan.timeMs === newestMoment(plan.catalogue, shard);
  if (shard !== undefined && !isOwnNewest) return { unsuited: "a single shard can install only its own newest moment" };
  const resumed = begun && routesOfJob(begun, choices);
  const shards = await measure(recovery, resumed ?? best);
  const warnings = [...plan.warnings, ...(await findUnlistedBases(plan, options))];
  for (const work of shards) {
    const baseBytes = system.install?.neededBytes(readerOf(recovery, work.route).history.base, work.storedBytes) ?? 0;
    warnings.push(...checkRoom(members, { ...work, baseBytes }));
  }
  return { recovery, job: resumed ? begun : fresh, shards, isFinished: false, isResumed: !!resumed, warnings };
}

async function prepare(system: BackupSystem, options: InstallOptions, members: readonly Member[]): Promise<Recovery> {
  const begun = members.find(({ status }) => status.job)?.status.job?.source;
  if (!begun || options.toTimeMs !== undefined) return prepareRecovery(system, options);
  const prepareBegun = () => prepareRecovery(system, { ...options, store: begun.store, toTimeMs: begun.timeMs });
  const newest = await prepareRecovery(system, options).catch((error: unknown) => {
    // The new store has no newest moment until all its shards have their first base backups.
    const isServing = members.some(({ status }) => status.kind === "installed");
    if (isServing && options.store === undefined && isBackupError(error, "missing")) return prepareBegun();
    throw error;
  });
  // Retention may have taken that moment.
  return options.keepsMoment && newest.plan.catalogue.store === begun.store
    ? prepareBegun().catch(() => newest)
    : newest;
}

function newJob({ plan, options }: Recovery, routes: readonly Route[], store: string | undefined): InstallJob {
  const id = randomBytes(16).toString("hex");
  const source = { store: plan.catalogue.store, timeMs: plan.timeMs };
  return { id, store: store ?? id, source, shard: options.shard, bases: routes.map(({ base }) => base.id) };
}

/** The same restore from other base backups. */
export async function withRoutes(plan: InstallPlan, routes: readonly Route[]): Promise<InstallPlan> {
  const { recovery, job } = plan;
  if (routes.every((route, at) => route === plan.shards[at]?.route)) return plan;
  const keptStore = job.store === job.id ? undefined : job.store;
  return { ...plan, job: newJob(recovery, routes, keptStore), shards: await measure(recovery, routes) };
}

/** It logs nothing, since the members' progress is what counts. */
export const readerOf = ({ access, plan }: Recovery, route: Route): HistoryReader =>
  new HistoryReader({ ...access, log: () => undefined }, route, { timeMs: plan.timeMs });

const measure = (recovery: Recovery, routes: readonly Route[]): Promise<InstallPlan["shards"]> =>
  Promise.all(
    routes.map(async (route) => {
      const { sizeBytes: logBytes, entries } = await readerOf(recovery, route).measureLog();
      return { route, shard: route.base.shard, storedBytes: sizeOf(route.base), logBytes, entries };
    }),
  );
