/**
 * Recovery rebuilds an ordinary backup first, away from the running system. Replaying into that would save time and
 * scratch space, but a bad object would leave it half restored. This way there is also only one restore to trust.
 */

import { formatTime } from "@coracle/base";
import type { RecoveryTarget } from "../catalogue/choose.ts";
import { type Route, routesOf } from "../catalogue/coverage.ts";
import { type Access, loadCatalogues, noBackupsText } from "../catalogue/load.ts";
import { checkNothingNewer, type Plan, planRecovery } from "../catalogue/plan.ts";
import type { Catalogue } from "../catalogue/types.ts";
import { retrying } from "../destination/retries.ts";
import { BackupError } from "../errors.ts";
import { openScratch, type ScratchOptions } from "../scratch.ts";
import type { BackupSystem } from "../source.ts";
import { fillFolder } from "./folder.ts";
import { checkKey, type HistoryAccess, HistoryReader } from "./history.ts";
import { checkRoomToRebuild } from "./room.ts";
import { checkNoUnlistedLog, findUnlistedBases } from "./unlisted.ts";

export interface ArchiveOptions extends Access, RecoveryTarget, ScratchOptions {
  /** age private keys, for encrypted backups. */
  readonly identities?: readonly string[] | undefined;
  /** The free space of another machine, to which the rebuilt backup will be copied. */
  readonly readerRoomBytes?: number | undefined;
}

export interface FetchResult {
  readonly text: string;
  readonly system: string;
  readonly store: string;
  /** The moment that was rebuilt. */
  readonly timeMs: number;
  readonly summary: string;
  readonly shards: readonly {
    readonly shard: number;
    readonly timeline: string;
    readonly baseTimeMs: number;
    readonly timeMs: number;
  }[];
  readonly warnings: readonly string[];
}

export interface Recovery {
  readonly system: BackupSystem;
  readonly options: ArchiveOptions;
  readonly plan: Plan;
  readonly access: HistoryAccess;
}

export async function prepareRecovery(
  system: BackupSystem,
  options: ArchiveOptions,
  loaded?: readonly Catalogue[],
): Promise<Recovery> {
  const { destination, signal, identities = [], log = () => undefined } = options;
  const catalogues = loaded ?? (await loadCatalogues(options, system.name));
  if (catalogues.length === 0) throw new BackupError("missing", await noBackupsText(options, system.name));
  const plan = planRecovery(catalogues, options, Date.now());
  if (plan.isNewest) {
    await checkNoUnlistedLog(plan, options);
    checkNothingNewer(plan, options.shard);
  }
  for (const [{ base }] of plan.routes) await checkKey(base, identities);
  return { system, options, plan, access: { destination, signal, identities, log, root: plan.catalogue.root } };
}

/** A fault in one shard's objects, which another route may avoid. */
class RouteError extends BackupError {
  readonly route: Route;
  readonly isInBase: boolean;

  constructor(route: Route, { error, isInBase }: { readonly error: BackupError; readonly isInBase: boolean }) {
    super(error.code, error.message, { cause: error });
    this.route = route;
    this.isInBase = isInBase;
  }
}

/** Runs a system's task. A fault of the objects that it read overrules both its result and its error. */
export async function checked<T>(readers: readonly HistoryReader[], task: () => Promise<T>): Promise<T> {
  const [outcome] = await Promise.allSettled([task()]);
  for (const reader of readers) {
    const fault = await reader.findFault();
    if (fault) throw new RouteError(reader.route, fault);
  }
  if (outcome.status === "rejected") throw outcome.reason;
  return outcome.value;
}

export async function rebuild(
  { system, options, plan, access }: Recovery,
  routes: readonly Route[],
  folder: string,
): Promise<string> {
  const { timeMs } = plan;
  await using context = await openScratch(options);
  await checkRoomToRebuild(system, routes, { ...options, scratch: context.scratch, folder });
  const readers = routes.map((route) => new HistoryReader(access, route, { timeMs }));
  const histories = readers.map(({ history }) => history);
  return await checked(readers, () => system.rebuild(context, histories, { folder, timeMs, shard: options.shard }));
}

/**
 * Rebuilds a moment as the backup that the system's `restore` takes, in `folder`, which must be absent or empty. If a base
 * backup is damaged, it tries older ones whose log reaches the same moment.
 */
export async function fetchBackup(
  system: BackupSystem,
  given: ArchiveOptions & { readonly folder: string },
): Promise<FetchResult> {
  const options = { ...given, destination: retrying(given.destination, given.log) };
  const recovery = await prepareRecovery(system, options);
  const { plan, access } = recovery;
  const warnings = [...plan.warnings, ...(await findUnlistedBases(plan, options))];
  const best = plan.routes.map(([route]) => route);
  access.log(`Rebuilding store ${plan.catalogue.store} as of ${formatTime(plan.timeMs)}.`);
  return withOlderRoutes(recovery, best, async (routes, detours) => {
    const summary = await fillFolder(options.folder, () => rebuild(recovery, routes, options.folder));
    return resultOf(recovery, routes, summary, [...warnings, ...detours]);
  });
}

/** Runs `attempt`, and again with an older base backup for each that `checked` finds damaged. */
export async function withOlderRoutes<T>(
  { plan, access }: Recovery,
  best: readonly Route[],
  attempt: (routes: readonly Route[], warnings: readonly string[]) => Promise<T>,
): Promise<T> {
  const warnings: string[] = [];
  for (let routes = best; ;) {
    try {
      return await attempt(routes, warnings);
    } catch (error) {
      if (!(error instanceof RouteError && error.isInBase)) throw error;
      const older = olderRoute(plan, error);
      const warning = `${error.message} Using the base backup of ${formatTime(older.fromMs)} and more of the log instead.`;
      warnings.push(warning);
      access.log(warning);
      routes = routes.map((route) => (route === error.route ? older : route));
    }
  }
}

function olderRoute({ catalogue, routes }: Plan, error: RouteError): Route {
  const { base, fromMs } = error.route;
  const own = routes.find((each) => each.includes(error.route)) ?? [];
  const older = own[own.findLastIndex((route) => route.base === base) + 1];
  if (older) return older;
  const before = routesOf(catalogue, base.shard).find((route) => route.fromMs < fromMs);
  const advice = before
    ? `An older base backup reaches --to-time ${formatTime(before.toMs)}.`
    : "There is no older base backup.";
  throw new BackupError(error.code, `${error.message} ${advice}`, { cause: error.cause });
}

export function resultOf(
  { system, plan }: Recovery,
  routes: readonly Route[],
  summary: string,
  warnings: readonly string[],
): FetchResult {
  const { timeMs, catalogue } = plan;
  const shards = routes.map(({ base: { shard, timeline }, fromMs }) => ({
    shard,
    timeline,
    baseTimeMs: fromMs,
    timeMs,
  }));
  const text = [...warnings, `Rebuilt ${system.name} as of ${formatTime(timeMs)}: ${summary.replace(/\.$/, "")}.`].join(
    "\n",
  );
  return { text, system: system.name, store: catalogue.store, timeMs, summary, shards, warnings };
}
