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
import type { OnBytes } from "../read-counting.ts";
import { backup, prune } from "./backup.ts";
import { RestoreProgress, STEPS } from "./restore-progress.ts";
import { UnchangedError } from "./restore-wait.ts";
import { type CommitCommand, compareUploads, type Send, stageRestore, type Upload } from "./upload.ts";

export interface ReplaceOptions {
  readonly target: Target;
  readonly send: Send;
  /** The folder for the safety copy, a backup of the data that is replaced. False for none. */
  readonly dir: string | false;
  /** Called with the number of present keys, while writers wait. It may throw to keep them. */
  readonly checkPresent?: (keys: number) => void;
  /** About the size of the safety copy. */
  readonly presentBytes?: number;
  /** The time by which `send` has left out expired keys. */
  readonly timeMs?: number;
  readonly progress?: RestoreProgress;
  /** How long to wait for the members while the outcome is unknown. Default: one minute. */
  readonly timeoutMs?: number;
}

export interface Replaced {
  /** As the store has counted them. */
  readonly keys: number;
  readonly uploads: readonly Upload[];
  readonly safetyCopy: string | undefined;
}

const SAFETY_COPIES_TO_KEEP = 2;
const RETRY_MS = 200;
/** Errors that do not tell whether the log accepted the command. */
const UNCERTAIN_ERRORS = /^(UNCERTAIN|CLUSTERDOWN this server|ERR internal|MISCONF the log)/;

/** On rejection nothing was changed, unless the code is `uncertain`. */
export async function replaceAll(options: ReplaceOptions): Promise<Replaced> {
  const { target, send, dir, progress = new RestoreProgress() } = options;
  let safetyCopy: string | undefined;
  try {
    return await followRedirects(target, async (client, primary) => {
      const upload = await stageRestore(client, send, options);
      await compareUploads([upload], progress);
      await removeSafetyCopy(safetyCopy);
      await whileFrozen(dir === false ? [] : [freezerOf(upload)], async () => {
        safetyCopy = await savePresent(await countKeys(client), { ...options, target: primary });
      });
      const { commitCommand } = upload;
      const keys = await commitRestore(
        client,
        commitCommand,
        () => callOnce(target, ...commitCommand),
        options.timeoutMs,
      );
      return { keys, uploads: [upload], safetyCopy };
    });
  } catch (error) {
    if (error instanceof KvStoreError && error.code === "uncertain") throw uncertainError(error, safetyCopy);
    await removeSafetyCopy(safetyCopy);
    throw unchangedError(error);
  }
}

export const freezerOf =
  ({ client, id }: Upload): SendFreeze =>
  (step) =>
    client.call("REPLACEMENT", step, id);

/** Resolves with the safety copy, if one is wanted and there are keys. */
export async function savePresent(
  keys: number,
  { target, dir, checkPresent, presentBytes, progress }: Omit<ReplaceOptions, "send">,
  allowMissingSlots = false,
): Promise<string | undefined> {
  checkPresent?.(keys);
  if (keys === 0 || dir === false) return undefined;
  if (presentBytes) progress?.begin(STEPS.replacing, { total: presentBytes });
  return saveSafetyCopy(target, dir, allowMissingSlots, (sizeBytes) => progress?.add(sizeBytes));
}

export const saveSafetyCopy = async (
  target: Target,
  dir: ReplaceOptions["dir"],
  allowMissingSlots = false,
  onBytes: OnBytes = () => {},
): Promise<string | undefined> =>
  dir === false
    ? undefined
    : (await backup({ target, dir, keep: Number.POSITIVE_INFINITY, kind: "replaced", allowMissingSlots, onBytes }))
        .file;

/** Call this only after a restore has succeeded. Until then, an older copy may be the only one with the right data. */
export const pruneSafetyCopies = (newest: string, restoredFile: string): Promise<unknown> =>
  prune(dirname(newest), SAFETY_COPIES_TO_KEEP, "replaced", "kvstore", [newest, restoredFile]);

/** Removes the copy, if the data was not replaced after all. */
export async function removeSafetyCopy(safetyCopy: string | undefined): Promise<void> {
  for (const file of safetyCopy === undefined ? [] : [safetyCopy, `${safetyCopy}.sha256`])
    await rm(file, { force: true });
}

/**
 * Commits, and calls `retry` until a member reports the outcome. Resolves with the number of keys. Rejects with
 * `uncertain` after `timeoutMs`.
 */
export async function commitRestore(
  client: Client,
  commitCommand: CommitCommand,
  retry: () => Promise<unknown>,
  timeoutMs = 60_000,
): Promise<number> {
  const deadline = performance.now() + timeoutMs;
  let isUncertain = false;
  for (let attempt = (): Promise<unknown> => client.call(...commitCommand); ; attempt = retry) {
    try {
      return Number(await attempt());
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
