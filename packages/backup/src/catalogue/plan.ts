/**
 * Chooses the moment and the objects of a recovery. Where a choice could lose data unnoticed, it refuses: with a dead
 * shard, for example, the newest moment that all shards reach may be days old.
 */

import { formatTime } from "@coracle/base";
import { BackupError } from "../errors.ts";
import { catalogueFolder, type Mismatch, spanId } from "../format/names.ts";
import { passesThrough } from "./branches.ts";
import { chooseStore, momentIn, outOfRange, type RecoveryTarget } from "./choose.ts";
import {
  allShards,
  mismatchAt,
  newestMoment,
  onPresentClock,
  type Route,
  restorableRanges,
  routesOf,
} from "./coverage.ts";
import { describeMismatch, ignoringMismatches } from "./mismatches.ts";
import { contains, formatRanges } from "./ranges.ts";
import type { Catalogue } from "./types.ts";

export interface Plan {
  readonly catalogue: Catalogue;
  readonly timeMs: number;
  /** Whether that is meant to be the store's newest moment. */
  readonly isNewest: boolean;
  /** For each shard that reaches the time, the routes that do, best first. */
  readonly routes: readonly (readonly [Route, ...Route[]])[];
  readonly warnings: readonly string[];
}

/** Shards are archived independently, so their logs end a little apart even if all is well. */
const MAX_LAG_MS = 10_000;

export function planRecovery(catalogues: readonly Catalogue[], wanted: RecoveryTarget, nowMs: number): Plan {
  const { catalogue: chosen, toTimeMs } = chooseStore(catalogues, wanted, nowMs);
  const target = { ...wanted, toTimeMs };
  const mismatch = checkMismatches(chosen, target);
  const whole = mismatch ? ignoringMismatches(chosen) : chosen;
  const { shard } = target;
  const shards = allShards(whole);
  if (shard !== undefined && !shards.includes(shard))
    throw new BackupError("missing", `Store ${whole.store} has no shard ${shard}. Its shards: ${shards.join(", ")}.`);
  const timeMs = momentIn(whole, target, nowMs);
  checkManifests(whole, target, timeMs);
  if (timeMs === undefined) throw outOfRange(catalogues, whole, target);
  const catalogue = toTimeMs === undefined ? onPresentClock(whole) : whole;

  const warnings = catalogue.unreadableBases.map(({ error }) => error.message);
  if (mismatch) warnings.push(`${describeMismatch(mismatch)} This moment may lack writes, or have abandoned ones.`);
  if (toTimeMs !== undefined && timeMs !== toTimeMs)
    warnings.push(`This system archives no log. Its last backup before that time is of ${formatTime(timeMs)}.`);
  const routes = shards.flatMap((each) => {
    const [best, ...others] = routesOf(catalogue, each)
      .filter((route) => contains(route, timeMs))
      .map((route) => ({ ...route, lastIndex: lastIndexAt(catalogue, route, timeMs) }))
      .sort((a, b) => Number(isBaseTooLate(a)) - Number(isBaseTooLate(b)));
    return best ? [[best, ...others] as const] : [];
  });
  return { catalogue, timeMs, isNewest: toTimeMs === undefined, routes, warnings };
}

/**
 * A restore archives the present beside the agent, and so ends a branch at the moment that undoes it. What follows that
 * branch came later, also if a member whose clock is behind has dated it earlier.
 */
function lastIndexAt({ branches }: Catalogue, { branch }: Route, timeMs: number): number {
  if (!branch) return Infinity;
  const soon = { fromMs: timeMs, toMs: Math.min(timeMs + MAX_LAG_MS, branch.tip.untilMs - 1) };
  const ended = branches.filter(
    ({ shard, timeline, tip }) =>
      shard === branch.shard && contains(soon, tip.untilMs) && passesThrough(branch, timeline, tip.position),
  );
  return Math.min(...ended.map(({ tip }) => tip.position.index));
}

const isBaseTooLate = ({ base, lastIndex = Infinity }: Route): boolean => base.facts.position.index > lastIndex;

/** Throws if the target is known to differ from the store, unless both store and time were named. Returns why it does. */
function checkMismatches(catalogue: Catalogue, { store, shard, toTimeMs }: RecoveryTarget): Mismatch | undefined {
  const timeMs = toTimeMs ?? newestMoment(ignoringMismatches(catalogue), shard) ?? 0;
  const mismatch = mismatchAt(catalogue, timeMs, shard);
  if (!mismatch || (store !== undefined && toTimeMs !== undefined)) return mismatch;
  throw new BackupError(
    "damaged",
    `${describeMismatch(mismatch)} Restorable with --to-time: ${formatRanges(restorableRanges(catalogue, shard))}. ` +
      `If wrong data is better than old data, give --store ${catalogue.store} --to-time ${formatTime(timeMs)}.`,
  );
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
    if (tip.untilMs <= (newestMoment(catalogue, shard) ?? 0)) continue;
    const hole = catalogue.holes.findLast((each) => spans.some((span) => spanId(span) === spanId(each)));
    if (hole)
      throw new BackupError(
        "missing",
        `The segment with entry ${hole.afterIndex + 1} of shard ${shard} is missing. ${accept}`,
      );
    const parent = spans[0]?.parent;
    if (!parent) continue;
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
