/**
 * `kvstore restore --replace`: uploads the backup to a staging area on the primary that clients can't see. A final step
 * replaces all keys atomically; until then, nothing has changed. That step can be retried until a member reports its
 * outcome.
 */
import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { type Client, callOnce, countKeys, followRedirects, type Target } from "../client/client.ts";
import { type SendFreeze, whileFrozen } from "../client/freeze.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import { collectionIdIn } from "../store/collections/head.ts";
import { collectionIdOf } from "../store/collections/parts.ts";
import { SPLIT_STRINGS_KEY } from "../store/format-mark.ts";
import type { Row } from "../store/keyspace.ts";
import { expiryIn, isCollection, isExpired, valueIn } from "../store/value.ts";
import { backup, prune } from "./backup.ts";
import { type BackupRows, backupContent } from "./backup-file.ts";
import { UnchangedError } from "./restore-wait.ts";

/** A part may have more words than a function can take as arguments. */
export type SendPart = (word: string, words: readonly (string | Uint8Array)[]) => Promise<unknown>;

export interface ReplaceOptions {
  readonly target: Target;
  /** Sends all of the data. `maxBytes` is the longest argument that the server accepts. */
  readonly send: (sendPart: SendPart, maxBytes: number) => Promise<void>;
  /** The folder for the safety copy, a backup of the data that is replaced. False for none. */
  readonly dir: string | false;
  /** How long to wait for the members while the outcome is unknown. Default: one minute. */
  readonly timeoutMs?: number;
}

const SAFETY_COPIES_TO_KEEP = 2;
const RETRY_MS = 200;
const MAX_PARTS_AHEAD = 8;
const LARGE_WORD_BYTES = 1 << 20;
/** Errors that do not tell whether the log accepted the command. */
const UNCERTAIN_ERRORS = /^(UNCERTAIN|CLUSTERDOWN this server|ERR internal|MISCONF the log)/;

/** Resolves with the safety copy's path, if any. On rejection nothing was changed, unless the code is `uncertain`. */
export async function replaceAll(options: ReplaceOptions): Promise<string | undefined> {
  let safetyCopy: string | undefined;
  try {
    await followRedirects(options.target, async (client, primary) => {
      const commitCommand = await stageRestore(client, options.send);
      await removeSafetyCopy(safetyCopy);
      await whileFrozen(options.dir === false ? [] : [freezerOf(client, commitCommand)], async () => {
        safetyCopy = (await countKeys(client)) > 0 ? await saveSafetyCopy(primary, options.dir) : undefined;
      });
      await commitRestore(client, commitCommand, () => callOnce(options.target, ...commitCommand), options.timeoutMs);
    });
    return safetyCopy;
  } catch (error) {
    if (error instanceof KvStoreError && error.code === "uncertain") throw uncertainError(error, safetyCopy);
    await removeSafetyCopy(safetyCopy);
    throw unchangedError(error);
  }
}

/** The command that replaces all keys by the staged data. */
export type CommitCommand = readonly (string | Uint8Array)[];

/** Sends everything but the last step. The server drops it if the connection ends before that. */
export async function stageRestore(client: Client, send: ReplaceOptions["send"]): Promise<CommitCommand> {
  const [id, maxBytes] = (await client.call("REPLACEMENT", "BEGIN")) as [Uint8Array, number];
  let parts = 0;
  await send((word, words) => client.callAll([["REPLACEMENT", word, id, String(parts++), ...words]]), maxBytes);
  return ["REPLACEMENT", "FINISH", id, String(parts)];
}

export const freezerOf =
  (client: Client, [, , id = ""]: CommitCommand): SendFreeze =>
  (step) =>
    client.call("REPLACEMENT", step, id);

export const saveSafetyCopy = async (
  target: Target,
  dir: ReplaceOptions["dir"],
  allowMissingSlots = false,
): Promise<string | undefined> =>
  dir === false
    ? undefined
    : (await backup({ target, dir, keep: Number.POSITIVE_INFINITY, kind: "replaced", allowMissingSlots })).file;

/** Call this only after a restore has succeeded. Until then, an older copy may be the only one with the right data. */
export const pruneSafetyCopies = (newest: string, restoredFile: string): Promise<unknown> =>
  prune(dirname(newest), SAFETY_COPIES_TO_KEEP, "replaced", "kvstore", [newest, restoredFile]);

/** Removes the copy, if the data was not replaced after all. */
export async function removeSafetyCopy(safetyCopy: string | undefined): Promise<void> {
  for (const file of safetyCopy === undefined ? [] : [safetyCopy, `${safetyCopy}.sha256`])
    await rm(file, { force: true });
}

/** Sends a checked backup row by row, without expired keys. */
export const sendBackup =
  (file: string, now: () => number, hasDatabases = false, hasShardsFormat = false): ReplaceOptions["send"] =>
  async (sendPart, maxBytes) => {
    // A probe that an older primary refuses. It would otherwise store the other databases' rows, and never show them.
    if (hasDatabases) await sendPart("DO", ["2", "SELECT", "0"]);
    // Another probe: a no-op that is refused while any member would misread hashes in which fields expire.
    if (hasShardsFormat) await sendPart("DO", ["5", "HPERSIST", "", "FIELDS", "1", ""]);
    await sendContent(() => backupContent(file), now)(sendPart, maxBytes);
  };

/** Uploads rows with the subcommands of REPLACEMENT (server/commands/staged-restore.ts). */
export const sendContent = (content: () => AsyncIterable<BackupRows>, now: () => number): ReplaceOptions["send"] =>
  pipelined(async (sendPart, maxBytes) => {
    // Nothing would ever remove the parts of a key that is left out.
    const expiredIds = new Set<number | undefined>();
    for await (const part of content()) {
      if ("parts" in part) {
        const parts = part.parts.filter(({ key }) => !expiredIds.has(collectionIdOf(key)));
        if (parts.some(({ key }) => key.equals(SPLIT_STRINGS_KEY))) await sendPart("SPLIT-STRINGS", []);
        if (parts.length > 0)
          await sendPart(
            "PARTS",
            parts.flatMap(({ key, stored }) => [key, stored.subarray(0, maxBytes)]),
          );
        for (const { key, stored } of parts)
          for (const more of restOf(stored, maxBytes)) await sendPart("MORE-PART", [key, more]);
        continue;
      }
      const time = now();
      for (const { stored } of part.rows) if (isExpired(stored, time)) expiredIds.add(collectionIdIn(stored));
      const live = part.rows.filter(({ stored }) => !isExpired(stored, time));
      const [collections, strings] = [live.filter(isOfCollection), live.filter((row) => !isOfCollection(row))];
      const words = strings.flatMap(({ key, stored }) => {
        return [key, String(expiryIn(stored) ?? ""), valueIn(stored).subarray(0, maxBytes)];
      });
      await sendPart("PART", words);
      for (const { key, stored } of strings)
        for (const more of restOf(valueIn(stored), maxBytes)) await sendPart("MORE", [key, more]);
      if (collections.length > 0)
        await sendPart(
          "ROWS",
          collections.flatMap(({ key, stored }) => [key, stored]),
        );
    }
  });

/** Sends ahead of the replies, which take long to reach a machine outside the cluster. */
const pipelined =
  (send: ReplaceOptions["send"]): ReplaceOptions["send"] =>
  async (sendPart, maxBytes) => {
    const replies: Promise<unknown>[] = [];
    await send(async (word, words) => {
      const reply = sendPart(word, words);
      // It is awaited later, unless an earlier part fails.
      reply.catch(() => {});
      replies.push(reply);
      const isLarge = words.some(({ length }) => length > LARGE_WORD_BYTES);
      while (replies.length > (isLarge ? 0 : MAX_PARTS_AHEAD)) await replies.shift();
    }, maxBytes);
    for (const reply of replies) await reply;
  };

const isOfCollection = ({ stored }: Row): boolean => isCollection(stored);

/** A value after its first `maxBytes`, in pieces. APPEND and SETRANGE can build values longer than an argument. */
function* restOf(value: Buffer, maxBytes: number): Generator<Buffer> {
  for (let at = maxBytes; at < value.length; at += maxBytes) yield value.subarray(at, at + maxBytes);
}

/** Commits, and calls `retry` until a member reports the outcome. Rejects with `uncertain` after `timeoutMs`. */
export async function commitRestore(
  client: Client,
  commitCommand: CommitCommand,
  retry: () => Promise<unknown>,
  timeoutMs = 60_000,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  let isUncertain = false;
  for (let attempt = (): Promise<unknown> => client.call(...commitCommand); ; attempt = retry) {
    try {
      await attempt();
      return;
    } catch (error) {
      const isRefused =
        error instanceof KvStoreError && error.code === "refused" && !UNCERTAIN_ERRORS.test(error.message);
      // After an uncertain attempt, which may have committed, only GONE proves that the restore did not take place.
      if (isRefused && (!isUncertain || error.message.startsWith("GONE"))) throw error;
      isUncertain = true;
      if (performance.now() > deadline) throw new KvStoreError("uncertain", messageOf(error), { cause: error });
    }
    await delay(RETRY_MS);
  }
}

export const asSentence = (error: unknown): string => `${messageOf(error).replace(/\.$/, "")}.`;

/** What the errors of older versions mean. */
const OLD_VERSION_ERRORS = {
  "ERR unknown command": "can't replace everything in one step",
  "ERR 'SELECT' can't": "has only database 0",
  "ERR 'HPERSIST' can't": "can't read backups of version 3",
  "ERR unknown subcommand 'SPLIT-STRINGS'": "can't read backups of version 4",
};

export function unchangedError(cause: unknown): KvStoreError {
  const missingFeature = Object.entries(OLD_VERSION_ERRORS).find(([error]) => messageOf(cause).startsWith(error))?.[1];
  const why = missingFeature
    ? `This kvstore is of an older version, which ${missingFeature}: upgrade it first.`
    : `The restore did not take place: ${asSentence(cause)}`;
  return new UnchangedError("refused", `${why} Nothing was changed.`, { cause });
}

function uncertainError(cause: unknown, safetyCopy: string | undefined): KvStoreError {
  const where = safetyCopy === undefined ? "" : ` A copy of what was there before is ${safetyCopy}.`;
  const text =
    `No member says whether the backup took the place of all keys: ${asSentence(cause)} Either all of it is there or nothing has changed. ` +
    `Look at a key once kvstore answers; to run this again does no harm.${where}`;
  return new KvStoreError("uncertain", text, { cause });
}
