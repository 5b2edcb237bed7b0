/** Chooses the store, the moment and the objects of a recovery. Where a choice could lose data unnoticed, it refuses. */
import { BackupError } from "../errors.ts";
import { catalogueFolder, spanId } from "../format/names.ts";
import { formatTime } from "../units.ts";
import {
  allShards,
  hasLog,
  lacksOnlyLeavingShards,
  newestMoment,
  onPresentClock,
  type Route,
  restorableRanges,
  routesOf,
} from "./coverage.ts";
import { contains, formatRanges } from "./ranges.ts";
import type { Catalogue } from "./types.ts";

export interface RecoveryTarget {
  /** Needed only if several stores at the destination fit. */
  readonly store?: string | undefined;
  readonly shard?: number | undefined;
  /** Default: the newest restorable moment. Without a log, the last backup up to this time is taken. */
  readonly toTimeMs?: number | undefined;
}

export interface Plan {
  readonly catalogue: Catalogue;
  readonly timeMs: number;
  /** For each shard that reaches the time, the routes that do, best first. */
  readonly routes: readonly (readonly [Route, ...Route[]])[];
  readonly warnings: readonly string[];
}

/** Shards are archived independently, so their logs end a little apart even if all is well. */
const MAX_LAG_MS = 10_000;

export function planRecovery(catalogues: readonly Catalogue[], target: RecoveryTarget, nowMs: number): Plan {
  const whole = chooseStore(catalogues, target, nowMs);
  const { shard, toTimeMs } = target;
  const shards = allShards(whole);
  if (shard !== undefined && !shards.includes(shard))
    throw new BackupError("missing", `Store ${whole.store} has no shard ${shard}. Its shards: ${shards.join(", ")}.`);
  const timeMs = momentIn(whole, target, nowMs);
  checkManifests(whole, target, timeMs);
  if (timeMs === undefined) throw outOfRange([whole], target);
  const catalogue = toTimeMs === undefined ? onPresentClock(whole) : whole;

  const warnings = catalogue.unreadableBases.map(({ error }) => error.message);
  if (toTimeMs !== undefined && timeMs !== toTimeMs)
    warnings.push(`This system archives no log. Its last backup before that time is of ${formatTime(timeMs)}.`);
  const routes = shards.flatMap((each) => {
    const [best, ...others] = routesOf(catalogue, each).filter((route) => contains(route, timeMs));
    return best ? [[best, ...others] as const] : [];
  });
  return { catalogue, timeMs, routes, warnings };
}

export function storeNamed(catalogues: readonly Catalogue[], store: string): Catalogue {
  const named = catalogues.find((catalogue) => catalogue.store === store);
  if (named) return named;
  throw new BackupError("missing", `There are no backups of store ${store}.${choices(catalogues)}`);
}

function chooseStore(catalogues: readonly Catalogue[], target: RecoveryTarget, nowMs: number): Catalogue {
  if (target.store !== undefined) return storeNamed(catalogues, target.store);
  // After a disaster, the new and empty installation has the newest backups.
  const used = catalogues.some(({ hasData }) => hasData) ? catalogues.filter(({ hasData }) => hasData) : catalogues;
  const fits = (catalogue: Catalogue) => momentIn(catalogue, target, nowMs) !== undefined;
  const [only, ...others] = used.length > 1 && target.toTimeMs !== undefined ? used.filter(fits) : used;
  if (!only) throw outOfRange(used, target);
  if (others.length === 0) return only;
  throw new BackupError(
    "refused",
    `The destination has backups of several stores. Choose one:${choices([only, ...others])}`,
  );
}

function momentIn(catalogue: Catalogue, { shard, toTimeMs }: RecoveryTarget, nowMs: number): number | undefined {
  if (toTimeMs === undefined) return newestMoment(catalogue, shard);
  const ranges = restorableRanges(catalogue, shard);
  if (ranges.some((range) => contains(range, toTimeMs))) return toTimeMs;
  if (shard === undefined && lacksOnlyLeavingShards(catalogue, toTimeMs)) return toTimeMs;
  return hasLog(catalogue) || toTimeMs > nowMs ? undefined : ranges.findLast(({ toMs }) => toMs < toTimeMs)?.toMs;
}

/** Throws if a base backup that can't be read might have come closer to the target. */
function checkManifests(
  catalogue: Catalogue,
  { shard, toTimeMs }: RecoveryTarget,
  reachedMs: number | undefined,
): void {
  const missed = { fromMs: (reachedMs ?? 0) + 1, toMs: toTimeMs ?? Infinity };
  const lost = catalogue.unreadableBases.find(
    (base) => base.shard === (shard ?? base.shard) && contains(missed, base.startedAtMs),
  );
  if (!lost) return;
  const ranges = formatRanges(restorableRanges(catalogue, shard));
  throw new BackupError(lost.error.code, `${lost.error.message} Without it, --to-time can restore: ${ranges}.`);
}

/** Throws if the newest restorable moment is well before writes that were archived. */
export function checkNothingNewer({ catalogue, timeMs }: Plan, only: number | undefined): void {
  const isWanted = ({ shard }: { readonly shard: number }) => shard === (only ?? shard);
  const accept = `To go back to the newest complete moment, give --to-time ${formatTime(timeMs)}.`;
  const branches = catalogue.branches.filter(isWanted);
  for (const { shard, spans, tip } of branches) {
    const parent = spans[0]?.parent;
    if (!parent || tip.untilMs <= (newestMoment(catalogue, shard) ?? 0)) continue;
    const key = `${catalogueFolder(catalogue.root)}*.${spanId(parent)}.*.span`;
    throw new BackupError(
      "missing",
      `The object ${key} is missing, so the log of shard ${shard} after it has no base backup. ${accept}`,
    );
  }
  const writtenMs = Math.max(...branches.map(({ tip }) => tip.writtenMs));
  if (writtenMs - timeMs <= MAX_LAG_MS) return;
  const shards = only === undefined ? allShards(catalogue) : [only];
  const ends = shards.map(
    (shard) => `\n  shard ${shard}: ${formatRanges(restorableRanges(catalogue, shard).slice(-1))}`,
  );
  const alone = shards.length > 1 ? " To restore one shard to its own newest moment, give --shard N." : "";
  throw new BackupError(
    "refused",
    `Store ${catalogue.store} was written until ${formatTime(writtenMs)}, but not every shard's backups reach that far:${ends.join("")}\n${accept}${alone}`,
  );
}

function outOfRange(catalogues: readonly Catalogue[], { shard, toTimeMs }: RecoveryTarget): BackupError {
  const [first, second] = catalogues;
  const ranges = first && !second ? ` ${formatRanges(restorableRanges(first, shard))}.` : choices(catalogues, shard);
  if (toTimeMs !== undefined)
    return new BackupError("out-of-range", `No backup covers ${formatTime(toTimeMs)}. Restorable:${ranges}`);
  return new BackupError(
    "missing",
    `A base backup is missing, or not finished yet. Restorable with --to-time:${ranges}`,
  );
}

function choices(catalogues: readonly Catalogue[], shard?: number): string {
  const line = (catalogue: Catalogue) => {
    const summary = catalogue.bases.at(-1)?.facts.summary ?? "none";
    return `\n  --store ${catalogue.store}  ${formatRanges(restorableRanges(catalogue, shard))} (last base backup: ${summary}${hasLog(catalogue) ? ", plus the writes since" : ""})`;
  };
  return catalogues.map(line).join("");
}
