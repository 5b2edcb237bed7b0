import { formatBytes, formatTime, messageOf } from "@coracle/base";
import { continues } from "../catalogue/branches.ts";
import { faultsAfter, withLostBases } from "../catalogue/coverage.ts";
import { isRestoredSinceBackup, lastRestore } from "../catalogue/lineage.ts";
import { type BaseSummary, summarizeBase } from "../catalogue/listing.ts";
import { loadCatalogue } from "../catalogue/load.ts";
import type { Base, Catalogue } from "../catalogue/types.ts";
import { retrying } from "../destination/retries.ts";
import { BackupError, isBackupError, isDiverged } from "../errors.ts";
import { nextTimeline, storeRoot } from "../format/names.ts";
import type { ParentRecord } from "../format/records.ts";
import { locationOf } from "../location.ts";
import { countBytes } from "../progress.ts";
import { openScratch, type ScratchOptions } from "../scratch.ts";
import { checkEncryption } from "../settings.ts";
import type { BackupSystem, RecoveryContext } from "../source.ts";
import { membersSecretIn } from "../succession/signed-recipients.ts";
import { type ClaimContext, claimStore, findOwnStore, recordParent } from "./claim.ts";
import { describeSource, type ShardContext, type Sighting, storeChanged } from "./context.ts";
import { LogWriter } from "./log-writer.ts";
import { claimForRestore, type RestoreContext, tellRestoredMembers } from "./restored.ts";
import { sleep, systemRuntime } from "./runtime.ts";
import { emptyBranch, resumePoint } from "./segments.ts";
import { ShardSetWriter } from "./shard-sets.ts";
import type { AgentOptions } from "./start.ts";
import { writeBase } from "./write-base.ts";

const WAIT_MS = 500;
const MAX_WAITS = 60;

export interface BackupNowResult {
  readonly text: string;
  readonly store: string;
  /** A moment that can now be restored. */
  readonly timeMs: number;
  readonly bases: readonly BaseSummary[];
}

export type BackupNowOptions = ScratchOptions & Pick<AgentOptions, "destination" | "recipients" | "location" | "trust">;

/** Takes a base backup of every shard. It may run beside the agent, whose log then continues them. */
export async function backupNow(system: BackupSystem, options: BackupNowOptions): Promise<BackupNowResult> {
  const { store, timeMs, taken } = await archivePresent(system, options, { isLogEnough: false });
  const bases = taken.map(summarizeBase);
  const lines = bases.map(
    ({ timeMs, summary, sizeBytes }) => `  ${formatTime(timeMs)}  ${summary}, ${formatBytes(sizeBytes)}`,
  );
  return {
    text: [`Backed up ${system.name} to ${options.destination.url}:`, ...lines].join("\n"),
    store,
    timeMs,
    bases,
  };
}

/** Makes the present restorable, whether or not an agent runs. With `isLogEnough`, it takes only the bases that it must. */
export async function archivePresent(
  system: BackupSystem,
  options: BackupNowOptions,
  { isLogEnough }: { readonly isLogEnough: boolean },
) {
  const { destination, recipients = [] } = options;
  checkEncryption(system, destination, recipients);
  return withMembers(system, options, async (context, sighting) => {
    const { store } = await claimStore(context, sighting);
    try {
      return await archiveTo(store, context, sighting, isLogEnough);
    } catch (error) {
      if (!isDiverged(error) || context.source.readLog) throw error;
      const fork = await claimStore(context, sighting, { store, reason: "behind" });
      context.log(`${error.message} They are backed up apart, as store ${fork.store}.`);
      return await archiveTo(fork.store, context, sighting, isLogEnough);
    }
  });
}

/** Records in the running store's archive that it now descends from a backup, and resolves with that store. */
export function recordRestore(
  system: BackupSystem,
  options: BackupNowOptions & Pick<RestoreContext, "identities"> & { readonly isUnattended?: boolean | undefined },
  { atMs, ...restored }: Omit<ParentRecord, "reason"> & { readonly atMs?: number | undefined },
): Promise<string> {
  return withMembers(system, options, async (context, sighting) => {
    const { store } = await findOwnStore(context, sighting);
    const restore = { store, parent: restored.store, isConfirmed: !options.isUnattended, atMs };
    const hasLine = context.canClose && restored.shard === undefined;
    const line = hasLine && (await claimForRestore({ ...context, identities: options.identities }, restore));
    await recordParent(context, store, { ...restored, reason: "restore" }, atMs);
    // Members that were on old disks have only just begun to answer their agent, which then forks.
    const own = await findOwnStore(context, sighting);
    if (own.store !== store && !lastRestore(own))
      await recordParent(context, own.store, { ...restored, reason: "restore" }, context.runtime.wallMs() + 1);
    const warn = (error: unknown) => context.log(`The members could not note their lineage: ${messageOf(error)}`);
    if (line) await tellRestoredMembers(context, context.source, line).catch(warn);
    return own.store;
  });
}

type Context = ClaimContext & Pick<RecoveryContext, "log">;

async function withMembers<T>(
  system: BackupSystem,
  options: BackupNowOptions,
  work: (context: Context, sighting: Sighting) => Promise<T>,
): Promise<T> {
  const { destination, recipients = [], location = locationOf(system, process.env) } = options;
  await using scratch = await openScratch(options);
  await using source = await system.connect(scratch);
  const { signal, log } = scratch;
  let count = countBytes((sum) => log(`Uploading: ${sum} so far.`));
  const context = {
    system: system.name,
    location,
    canClose: source.setClosed && true,
    trust: options.trust,
    secret: () => membersSecretIn(process.env),
    source,
    destination: retrying(destination, log),
    recipients,
    onUploaded: (sizeBytes: number) => count(sizeBytes),
    onBaseSize(sizeBytes: number) {
      count = countBytes((share) => log(`Uploading: ${share}.`), sizeBytes);
    },
    runtime: systemRuntime,
    signal,
    log,
  };
  return await work(context, await describeSource(context));
}

async function archiveTo(store: string, context: Context, { store: diskId, shards }: Sighting, isLogEnough: boolean) {
  const { system, source, log } = context;
  const load = () => loadCatalogue(context, system, store);
  const shardSets = new ShardSetWriter(context, await load());
  const confirm = async () => {
    const sighting = await describeSource(context);
    if (sighting.store !== diskId || sighting.shards.join() !== shards.join()) throw storeChanged();
    await shardSets.record(sighting);
  };
  const contextOf = (shard: number) => ({ ...context, root: storeRoot(system, store), shard, confirm });

  const taken: Base[] = [];
  const reused: Base[] = [];
  for (const shard of shards) {
    const catalogue = await load();
    const { timeline, base } = await findTimeline(contextOf(shard), catalogue);
    if (base && isLogEnough && source.readLog) {
      reused.push(base);
      continue;
    }
    log(`Taking a base backup of ${shards.length > 1 ? `shard ${shard}` : system}.`);
    const known = withLostBases(catalogue);
    const previous = isRestoredSinceBackup(known)
      ? undefined
      : known.bases.findLast((each) => each.shard === shard)?.facts;
    taken.push(await writeBase(contextOf(shard), timeline, { previous }));
  }

  // The bases are of different moments. Their logs take them to a common one.
  const { branches } = await load();
  const writerOf = (base: Base) => {
    const branch =
      branches.findLast((each) => continues(each, base)) ?? emptyBranch(base.shard, base.timeline, base.facts);
    return new LogWriter(contextOf(base.shard), branch);
  };
  const writers = reused.map(writerOf);
  const ends = await Promise.all(writers.map((writer) => archiveToEnd(contextOf(writer.branch.shard), writer, 0)));
  const timeMs = Math.max(...ends, ...taken.map(({ facts }) => facts.timeMs));
  for (const writer of [...writers, ...taken.filter(({ facts }) => facts.timeMs < timeMs).map(writerOf)])
    if (writer.branch.tip.untilMs < timeMs) await archiveToEnd(contextOf(writer.branch.shard), writer, timeMs);
  return { store, timeMs, taken };
}

/** The archive's timeline and its newest base if the members continue it, and otherwise a new timeline. */
async function findTimeline(
  context: ShardContext,
  catalogue: Catalogue,
): Promise<{ timeline: string; base?: Base | undefined }> {
  const branch = resumePoint(catalogue, context.shard);
  try {
    if (branch && context.source.readLog) await new LogWriter(context, branch).read();
    if (branch) {
      const isUsable = (base: Base) => continues(branch, base) && faultsAfter(catalogue, branch, base).length === 0;
      return { timeline: branch.timeline, base: catalogue.bases.findLast(isUsable) };
    }
  } catch (error) {
    if (!isBackupError(error, "log-gap") || isDiverged(error)) throw error;
  }
  return { timeline: nextTimeline(branch?.timeline, context.runtime.newId()) };
}

/** Resolves with the time up to which the log is complete, which is `minMs` at least. */
async function archiveToEnd(context: ShardContext, writer: LogWriter, minMs: number): Promise<number> {
  for (let waits = 0; waits < MAX_WAITS;) {
    const batch = await writer.read();
    await context.confirm();
    await writer.append(batch);
    if (batch.completeAtMs === undefined && batch.entries.length > 0) continue;
    if (batch.completeAtMs !== undefined && writer.branch.tip.untilMs >= minMs) return writer.branch.tip.untilMs;
    waits++;
    await sleep(context, WAIT_MS);
  }
  throw new BackupError(
    "timeout",
    `The log of shard ${context.shard} could not be archived up to the present. Check its members and their clocks.`,
  );
}
