/** `kvstore restore`: checks a backup or dumps of Redis, loads them into a running store, and reads them back. */
import { type Client, countKeys, followRedirects, type Target } from "../client/client.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import { allSettledOrThrow, readLayout } from "../find-shards.ts";
import { PROBE_KEY } from "../server/restore-gate.ts";
import { countSlots, SLOTS } from "../shards/slot.ts";
import { checkBackup, findBackup, newestWithKeys } from "./backup-file.ts";
import { checkDumps, type DumpSource, fetchMaxWordBytes, findDumps, isRedisUrl } from "./from-redis.ts";
import { watchWrites } from "./redis-writes.ts";
import { pruneSafetyCopies, replaceAll } from "./replace.ts";
import { writeIntoEmpty } from "./restore-plain.ts";
import { RestoreProgress } from "./restore-progress.ts";
import { describeRestore, type RestoreOutcome, type RestoreResult } from "./restore-report.ts";
import { evictionRisks, missingSlotsRisks, refuseRisks } from "./restore-risks.ts";
import { countKeysOf, type PausedShard, replaceInShards, resumeWriters, withMovesPaused } from "./restore-shards.ts";
import { backupSource, dumpsSource, type RestoreSource, type SourceFacts } from "./restore-source.ts";
import { onceAvailable } from "./restore-wait.ts";
import type { RestoreScope } from "./shards/restore-plan.ts";

export interface RestoreOptions extends DumpSource, RestoreScope {
  readonly target: Target;
  /** Skip the data in a Redis dump that kvstore does not support. */
  readonly skipsUnsupported?: boolean | undefined;
  /** Replace all present keys. Otherwise the kvstore, or the one shard, must be empty. */
  readonly replace: boolean;
  /** Where the replaced keys are saved; false for nowhere. Default: beside the backup. */
  readonly safetyDir?: string | false;
  /** How long to wait for members that are starting or electing. Default: five minutes in a pod, else not at all. */
  readonly waitMs?: number | undefined;
  readonly now?: () => number;
  readonly progress?: RestoreProgress;
}

type Resolved = RestoreOptions & { readonly waitMs: number } & Required<Pick<RestoreOptions, "now" | "progress">>;

const WAIT_IN_POD_MS = 300_000;
const READING_BACK = "reading the keys back";

/**
 * Rejects with `bad-snapshot` before anything is changed, and with `refused` if the kvstore is not empty, if the data
 * that was read back differs, or if a running Redis took writes while it was copied.
 */
export async function restore(given: RestoreOptions): Promise<RestoreResult> {
  const { target, from, now = Date.now, progress = new RestoreProgress(), isDryRun = false } = given;
  const waitMs = given.waitMs ?? (process.env.KUBERNETES_SERVICE_HOST ? WAIT_IN_POD_MS : 0);
  const options = { ...given, now, progress, waitMs };
  const checkWrites = isRedisUrl(from) ? await watchWrites(from, given.fromTls) : undefined;
  const source = await openSource(options);
  const notes = await emptinessNotes(source);
  const outcome = await onceAvailable(options, async () =>
    (await readLayout(target))
      ? withMovesPaused(target, (shards) => intoShards(source, shards, options), options)
      : intoUnsharded(source, options),
  );
  const writes = await checkWrites?.();
  const result = { ...source.facts, ...outcome, isDryRun, notes: writes ? [...notes, writes.text] : notes };
  if (writes?.hasWrites && !given.isForced) throw new KvStoreError("refused", describeRestore(result));
  // An old copy that can't be removed must not make the restore look failed.
  if (result.replaced) await pruneSafetyCopies(result.replaced, result.file).catch(() => {});
  return result;
}

/** The checks that need no store. */
export async function checkSource(options: Omit<RestoreOptions, "target" | "replace">): Promise<SourceFacts> {
  const { path, from, shard, skipsUnsupported } = options;
  const dumps = await findDumps(options);
  const { file, keys } = dumps
    ? { ...(await checkDumps(dumps, { skipsUnsupported })), file: dumps.join(", ") }
    : await checkBackup(await findBackup(path, from), { allowsOneShard: shard !== undefined });
  return { file, keys };
}

async function openSource(options: Resolved): Promise<RestoreSource> {
  const { target, path, from, shard, skipsUnsupported, now } = options;
  const dumps = await findDumps(options);
  if (!dumps)
    return backupSource(await checkBackup(await findBackup(path, from), { allowsOneShard: shard !== undefined }), now);
  const limits = await onceAvailable(options, async () =>
    (await readLayout(target))
      ? { maxWordBytes: await followRedirects(target, fetchMaxWordBytes), databases: 1 }
      : { maxWordBytes: await onPrimary(target, fetchMaxWordBytes) },
  );
  return dumpsSource(await checkDumps(dumps, { ...limits, skipsUnsupported, now: now() }), now);
}

async function emptinessNotes({ backup, dir }: RestoreSource): Promise<readonly string[]> {
  if (backup?.keys !== 0) return [];
  const other = await newestWithKeys(dir).catch(() => undefined);
  return [`This backup is empty.${other ? ` The newest one with keys: --from ${other}` : ""}`];
}

async function intoUnsharded(source: RestoreSource, options: Resolved): Promise<RestoreOutcome> {
  const { target, replace, shard = 0, now, progress, safetyDir: dir = source.dir } = options;
  const { backup } = source;
  if (shard > 0 || (backup && countSlots(backup.slots) < SLOTS))
    throw new KvStoreError(
      "refused",
      "This kvstore has no shards, so it can't take a single one. Nothing was changed.",
    );
  const found = await onPrimary(target, async (client) => ({
    keysBefore: await countKeys(client),
    risks: await evictionRisks(source, client),
  }));
  checkAllowed(found, options);
  if (options.isDryRun) return { ...found, verified: 0, replaced: undefined };
  // Collections and databases can only be restored row by row, which needs a staged restore.
  const replaced =
    replace || !backup || backup.hasCollections || backup.hasDatabases
      ? await replaceAll({ target, send: progress.counted(source.send()), dir })
      : await onPrimary(target, (client) => writeIntoEmpty(client, backup, now, progress));
  progress.step = READING_BACK;
  // Eviction begins at once, so what is left can only be counted.
  const isCounted = found.risks.length > 0;
  const readBack = async (client: Client) => (isCounted ? countKeys(client) : (await source.beginReadBack(client))());
  const verified = await onceAvailable(options, () => onPrimary(target, readBack)).catch((error: unknown) => {
    throw verificationError(error, replace, replaced);
  });
  return { ...found, verified, isCounted, replaced };
}

async function intoShards(
  source: RestoreSource,
  shards: readonly PausedShard[],
  options: Resolved,
): Promise<RestoreOutcome> {
  const { target, shard, progress, safetyDir: dir = source.dir } = options;
  if (source.backup?.keysElsewhere)
    throw new KvStoreError(
      "refused",
      `A kvstore with shards has only database 0, and the backup has ${source.backup.keysElsewhere} keys in others. Nothing was changed.`,
    );
  const only = shards.find((each) => each.shard === shard);
  const evictions = (await allSettledOrThrow(shards.map((each) => evictionRisks(source, each.client, each)))).flat();
  const found = {
    keysBefore: await countKeysOf(shards),
    risks: [...evictions, ...(only ? await missingSlotsRisks(source, only) : [])],
    shard,
    lostSlots: countSlots(shards.flatMap(({ adopts }) => adopts?.slots ?? [])),
  };
  checkAllowed(found, options);
  if (options.isDryRun) return { ...found, verified: 0, replaced: undefined };
  const replaced = await replaceInShards(shards, (owns) => progress.counted(source.send(owns)), { target, dir, shard });
  progress.step = READING_BACK;
  const isCounted = evictions.length > 0;
  const readBack = async (each: PausedShard): Promise<number> => {
    const finish = isCounted ? () => countKeysOf([each]) : await source.beginReadBack(each.client, each.owns);
    if (only) await resumeWriters(only);
    return finish();
  };
  const counts = await allSettledOrThrow(shards.map(readBack)).catch((error: unknown) => {
    throw verificationError(error, false, replaced);
  });
  return { ...found, verified: counts.reduce((sum, count) => sum + count, 0), isCounted, replaced };
}

function checkAllowed(
  { keysBefore, risks }: Pick<RestoreOutcome, "keysBefore" | "risks">,
  { replace, shard, isForced }: RestoreOptions,
): void {
  const holder = shard === undefined ? "The kvstore" : `Shard ${shard}`;
  if (keysBefore > 0 && !replace)
    throw new KvStoreError(
      "refused",
      `${holder} has ${keysBefore} keys. Nothing was changed. To replace them all, add --replace.`,
    );
  refuseRisks(risks, isForced);
}

/** Runs `work` on the primary. The DEL removes nothing, but makes a replica redirect before `work` begins. */
const onPrimary = <T>(target: Target, work: (client: Client) => Promise<T>): Promise<T> =>
  followRedirects(target, async (client) => {
    await client.call("DEL", PROBE_KEY);
    return work(client);
  });

function verificationError(cause: unknown, replace: boolean, safetyCopy: string | undefined): KvStoreError {
  const done = replace ? "The backup took the place of all keys in one step" : "All keys of the backup were written";
  const where = safetyCopy === undefined ? "" : ` What was there before is in ${safetyCopy}.`;
  const text = `${done}, but reading it back did not end well: ${messageOf(cause)}${where}`;
  return new KvStoreError("refused", text, { cause });
}
