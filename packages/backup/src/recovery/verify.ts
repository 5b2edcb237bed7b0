import { formatTime, isNoSpace, messageOf } from "@coracle/base";
import { columns } from "@coracle/base/cli";
import { continues } from "../catalogue/branches.ts";
import { runningStoreOf } from "../catalogue/choose.ts";
import { hasLog, holesAfter, type Route, routesOf } from "../catalogue/coverage.ts";
import { loadCatalogues } from "../catalogue/load.ts";
import type { Base } from "../catalogue/types.ts";
import { retrying } from "../destination/retries.ts";
import { BackupError, isBackupError } from "../errors.ts";
import { trialKey } from "../format/names.ts";
import { noBytes } from "../format/objects.ts";
import { openScratch } from "../scratch.ts";
import type { BackupSystem } from "../source.ts";
import { type ArchiveOptions, checked, prepareRecovery, type Recovery, rebuild } from "./fetch.ts";
import { checkKey, HistoryReader } from "./history.ts";
import { findUnlistedBases } from "./unlisted.ts";

export interface VerifyCheck {
  /** Null for a check of the whole store. */
  readonly shard: number | null;
  readonly outcome: "passed" | "failed" | "skipped";
  readonly text: string;
}

export interface VerifyResult {
  readonly text: string;
  /** Whether no check failed. */
  readonly isOk: boolean;
  readonly store: string;
  readonly checks: readonly VerifyCheck[];
}

export interface VerifyOptions extends ArchiveOptions {
  /** Records the outcome in the destination, for the agent's metrics, if the store's newest moment is verified whole. */
  readonly isRecorded?: boolean | undefined;
}

/**
 * Restores into scratch folders, and compares digests: each shard's base backup with its record, and the base before it
 * plus the log with the same record. Then it rebuilds the target. It rejects if it can't tell, as without the key.
 */
export async function verifyBackups(system: BackupSystem, given: VerifyOptions): Promise<VerifyResult> {
  const options = { ...given, destination: retrying(given.destination, given.log) };
  const catalogues = await loadCatalogues(options, system.name);
  const running = runningStoreOf(catalogues, options);
  // Nothing is replaced, so the running store need not be weighed against others.
  const own = running?.hasData && options.toTimeMs === undefined ? running.store : undefined;
  const recovery = await prepareRecovery(system, { ...options, store: options.store ?? own }, catalogues);
  const result = await verify(recovery);
  const { catalogue, isNewest } = recovery.plan;
  const isOwn = catalogue.store === (running ?? catalogue).store;
  if (!options.isRecorded || !isNewest || !isOwn || options.shard !== undefined) return result;
  const key = trialKey(catalogue.root, { atMs: Date.now(), outcome: result.isOk ? "passed" : "failed" });
  return options.destination.put(key, noBytes, options.signal).then(
    () => result,
    (error: unknown) => ({ ...result, text: `${result.text}\nThe outcome could not be recorded: ${messageOf(error)}` }),
  );
}

async function verify(recovery: Recovery): Promise<VerifyResult> {
  const { system, options } = recovery;
  const { catalogue, routes } = recovery.plan;
  // A base backup that the agent has found lost is no longer offered.
  const checks = catalogue.unreadableBases.map(
    ({ shard, error, lost }): VerifyCheck => ({ shard, outcome: lost ? "skipped" : "failed", text: error.message }),
  );
  for (const text of await findUnlistedBases(recovery.plan, options))
    checks.push({ shard: null, outcome: "skipped", text });
  for (const [route] of routes.filter(([{ base }]) => base.shard === (options.shard ?? base.shard))) {
    checks.push(await checkBase(recovery, route));
    if (route.base.hasLog) checks.push(await checkReplay(recovery, route.base));
  }
  checks.push(await checkRebuild(recovery));

  const isOk = checks.every(({ outcome }) => outcome !== "failed");
  const rows = checks.map(({ shard, outcome, text }) => [
    outcome,
    routes.length > 1 && shard !== null ? `Shard ${shard}: ${text}` : text,
  ]);
  const verdict = isOk
    ? `Store ${catalogue.store} can be restored. Backups that are not named above were not read.`
    : `The backups of store ${catalogue.store} failed verification. Take a new one: coracle backup ${system.name}`;
  return { text: `${columns(rows)}\n${verdict}`, isOk, store: catalogue.store, checks };
}

function checkBase(recovery: Recovery, route: Route): Promise<VerifyCheck> {
  const { shard, facts } = route.base;
  recovery.access.log(`Restoring the base backup of ${formatTime(facts.timeMs)} into a scratch folder.`);
  const subject = `The base backup of ${formatTime(facts.timeMs)} (${facts.summary})`;
  return attempt(recovery, shard, async () => {
    await compare(recovery, route, route.base, subject);
    return `${subject} has the digest that was recorded.`;
  });
}

async function checkReplay(recovery: Recovery, base: Base): Promise<VerifyCheck> {
  const { shard, facts } = base;
  const skipped = (reason: string): VerifyCheck => ({
    shard,
    outcome: "skipped",
    text: `No replay of the log was compared: ${reason}.`,
  });
  const older = routesOf(recovery.plan.catalogue, shard).find(
    (route) => route.base.facts.position.index < facts.position.index && route.branch && continues(route.branch, base),
  );
  if (!older) return skipped("that takes two base backups with archived entries between them");
  if (older.branch && holesAfter(recovery.plan.catalogue.holes, older.branch, older.base).length > 0)
    return skipped("a segment between the last two base backups is missing");
  const hasKey = await checkKey(older.base, recovery.access.identities).then(
    () => true,
    () => false,
  );
  if (!hasKey) return skipped("the older base backup is encrypted with another key");
  const count = facts.position.index - older.base.facts.position.index;
  const subject = `The base backup of ${formatTime(older.fromMs)} plus ${count.toLocaleString("en-US")} of the log's entries`;
  recovery.access.log(`Replaying the log from ${formatTime(older.fromMs)} to ${formatTime(facts.timeMs)}.`);
  return attempt(recovery, shard, async () => {
    await compare(recovery, older, base, subject);
    return `${subject} has the same digest.`;
  });
}

function checkRebuild(recovery: Recovery): Promise<VerifyCheck> {
  const { catalogue, routes, timeMs } = recovery.plan;
  recovery.access.log(`Rebuilding the store as of ${formatTime(timeMs)}.`);
  return attempt(recovery, null, async () => {
    await using target = await openScratch(recovery.options);
    const summary = await rebuild(
      recovery,
      routes.map(([best]) => best),
      target.scratch,
    );
    const limit = hasLog(catalogue) ? " The log after the base backup was checked by checksums only." : "";
    return `${formatTime(timeMs)} was rebuilt: ${summary.replace(/\.$/, "")}.${limit}`;
  });
}

async function compare(
  { system, options, access }: Recovery,
  route: Route,
  { facts }: Base,
  subject: string,
): Promise<void> {
  await using context = await openScratch(options);
  const reader = new HistoryReader(access, route, { lastIndex: facts.position.index });
  const digest = await checked([reader], () => system.digest(context, reader.history));
  if (digest !== facts.digest)
    throw new BackupError("damaged", `${subject} has the digest ${digest}, but ${facts.digest} was recorded.`);
}

async function attempt(
  { options }: Recovery,
  shard: number | null,
  check: () => Promise<string>,
): Promise<VerifyCheck> {
  try {
    return { shard, outcome: "passed", text: await check() };
  } catch (error) {
    const isVerdict = isBackupError(error) ? error.code === "damaged" || error.code === "missing" : !isNoSpace(error);
    if (!isVerdict || options.signal?.aborted) throw error;
    return { shard, outcome: "failed", text: messageOf(error) };
  }
}
