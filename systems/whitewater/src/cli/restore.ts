/**
 * Restores a backup into a running cluster. The file is uploaded in parts, to any member that answers, and takes effect
 * atomically with a final commit request. That request is idempotent, and is retried until a member reports its
 * outcome, so the user can be told whether the data was replaced.
 *
 * The parts follow from the file and from the restore's label. So a second command that finds its own label on the
 * members makes the same parts, and sends only those that they lack. The final checksum covers all of them.
 */

import { crc32 } from "node:zlib";
import { Progress } from "@coracle/backup";
import { formatCount } from "@coracle/base";
import { messageOf, systemCode, WhitewaterError } from "../errors.ts";
import type { LogEnd } from "../http/log-messages.ts";
import type { RestoreHeadway, RestoreOutlook } from "../http/restore-messages.ts";
import { requireOpen } from "../kv/closed.ts";
import { checkRoom } from "../kv/restore-room.ts";
import type { Draft } from "../proto/message.ts";
import type { BackupPart } from "../store/backup-restore.ts";
import { quotaBytesOf } from "../store/footprint.ts";
import type { VersionRow } from "../store/records.ts";
import { bumpedTotals, type RevisionBump } from "../store/revision-bump.ts";
import { checkFile, contentOf, partsOf, sizeOfFile, summaryOf } from "./backup-file.ts";
import { ifEarlierVersion, requestJson, sendRequest, type Target } from "./client.ts";
import { isTransient, RetryingClient } from "./retrying-client.ts";

export interface RestoreResult {
  readonly keys: number;
  /** The revision at which the backup was made. */
  readonly revision: number;
  /** With `bump`: the cluster's revision after the restore. */
  readonly newRevision?: number;
  /** With `isDryRun`: how many keys would be replaced. */
  readonly presentKeys?: number;
  /** What `keepReplaced` has written. */
  readonly replacedFile?: string;
  /** With `isDryRun`: a sentence on what could not be checked. */
  readonly warning?: string;
}

/** Larger parts would hold up heartbeats. Only a single larger value makes a larger part. */
const PART_BYTES = 1 << 20;
const HEADWAY_EVERY_MS = 1000;
const STEPS = {
  check: "checking the file",
  measure: "measuring its content",
  send: "sending it to the members",
  replace: "replacing all keys",
};

/** For live migration: passes the file's content through, and appends the changes made at the source since. */
export type ChangeFollower = (file: AsyncIterable<Draft<BackupPart>>) => AsyncIterable<Draft<BackupPart>>;

export interface RestoreSettings {
  /** How long members may be unreachable. Default: a minute. */
  readonly timeoutMs?: number;
  readonly follower?: ChangeFollower | undefined;
  /** Default: revisions and history stay as they are. */
  readonly bump?: RevisionBump | undefined;
  /** Reads the whole file and asks the cluster, but sends nothing. */
  readonly isDryRun?: boolean | undefined;
  /** Called before the upload if the store was ever written to. Saves it, and resolves with the file. */
  readonly keepReplaced?: (() => Promise<string | undefined>) | undefined;
  /** Gets a line for each step, and its share and rate every two seconds. */
  readonly log?: ((line: string) => void) | undefined;
}

/** Rejects if nothing changed, or with `unknown` if in doubt. */
export async function restore(
  target: Target,
  file: string,
  isReplacing: boolean,
  settings: RestoreSettings = {},
): Promise<RestoreResult> {
  const { timeoutMs = 60_000, log = () => {} } = settings;
  const progress = new Progress(Object.values(STEPS));
  const run: Run = { ...settings, file, log, progress, client: new RetryingClient(target, timeoutMs) };
  try {
    // A follower waits for the operator, whose prompt must stay in sight.
    return await progress.reportDuring(settings.follower ? () => {} : log, () => runSteps(run, isReplacing));
  } catch (error) {
    if (systemCode(error) === "unknown") throw error;
    if (run.upload && !run.follower && isTransient(error))
      throw nothingChangedError(error, " Within half an hour, the same command goes on where this one has stopped.");
    // If this fails, the members remove the parts by themselves.
    if (run.upload)
      await sendRequest(target, { method: "DELETE", path: `/v1/restore/${run.upload.id}` }).catch(() => undefined);
    throw nothingChangedError(error);
  }
}

interface Run extends RestoreSettings {
  readonly file: string;
  readonly client: RetryingClient;
  readonly progress: Progress;
  readonly log: (line: string) => void;
  upload?: Upload;
}

interface Upload {
  readonly id: string;
  readonly partBytes: number;
  /** How many parts the members had before this command. */
  readonly parts: number;
  /** The time for `bump`. */
  readonly beganAtMs: number;
}

async function runSteps(run: Run, isReplacing: boolean): Promise<RestoreResult> {
  const { client, file, progress, bump, keepReplaced } = run;
  const fileBytes = await sizeOfFile(file);
  beginStep(run, STEPS.check, fileBytes);
  const fileHash = await checkFile(file, (bytes) => progress.add(bytes));
  if (!isReplacing) await checkEmpty(client);
  beginStep(run, STEPS.measure, fileBytes);
  const backup = await summaryOf(file, (bytes) => progress.add(bytes));
  const outlook = await outlookOf(client);
  // What a follower adds differs each time.
  const prefix = outlook && !run.follower ? `${fileHash}-${bump ?? "none"}-${outlook.partBytes}-` : undefined;
  const interrupted = outlook && prefix !== undefined ? findUpload(outlook, prefix) : undefined;
  // An interrupted upload has passed this check, and has taken some of the room since.
  const warning = interrupted ? undefined : checkRoom(outlook?.members ?? [], backup);
  if (run.isDryRun) {
    await checkOpen(client);
    const { keys: presentKeys } = await presentStore(client);
    return { revision: backup.revision, keys: backup.keys, presentKeys, ...(warning && { warning }) };
  }
  if (warning) run.log(warning);
  if (keepReplaced) progress.begin("saving the present keys");
  const replacedFile = keepReplaced && (await presentStore(client)).revision > 1 && (await keepReplaced());
  if (interrupted) run.log(`going on after the ${interrupted.parts} parts that the members have`);
  run.upload = interrupted ?? (await beginUpload(client, prefix));
  const { revision, ...sent } = await send(run, run.upload, backup.sizeBytes);
  beginStep(run, STEPS.replace, backup.sizeBytes);
  using _ = followLoading(run, run.upload.id, backup.sizeBytes);
  const { keys, revision: newRevision } = await finish(client, run.upload.id, { ...sent, isFirst: !isReplacing });
  return { keys, revision, ...(bump !== undefined && { newRevision }), ...(replacedFile && { replacedFile }) };
}

/** The first line has no rate yet. */
function beginStep({ progress, log }: Run, step: string, total: number): void {
  progress.begin(step);
  log(progress.line);
  progress.begin(step, { total });
}

/** Undefined if a member of an earlier version answers. */
export const outlookOf = (client: RetryingClient): Promise<RestoreOutlook | undefined> =>
  client.json<RestoreOutlook>({ path: "/v1/restore" }).catch(ifEarlierVersion);

/** A closed store would refuse the upload. */
async function checkOpen(client: RetryingClient): Promise<void> {
  const state = await client.json<{ reason?: string }>({ path: "/v1/closed" }).catch(ifEarlierVersion);
  requireOpen({ closedReason: state?.reason });
}

/** A label is the prefix, and then the time at which the upload began. */
const findUpload = ({ staged, partBytes }: RestoreOutlook, prefix: string): Upload | undefined =>
  staged?.label.startsWith(prefix)
    ? { ...staged, partBytes, beganAtMs: Number(staged.label.slice(prefix.length)) }
    : undefined;

async function beginUpload(client: RetryingClient, prefix: string | undefined): Promise<Upload> {
  const beganAtMs = Date.now();
  const path = `/v1/restore?copy${prefix === undefined ? "" : `&label=${prefix}${beganAtMs}`}`;
  const { id, partBytes, isCopy } = await client.json<Upload & { isCopy?: boolean }>({ method: "POST", path });
  if (isCopy) return { id, partBytes, parts: 0, beganAtMs };
  throw new WhitewaterError(
    "conflict",
    "The members run an older version. Upgrade them, or use that version's command.",
  );
}

async function presentStore(client: RetryingClient): Promise<Pick<LogEnd, "keys" | "revision">> {
  try {
    return await client.json<LogEnd>({ path: "/v1/log/end?before-restore" });
  } catch (error) {
    // Earlier versions lack that route. This one needs a user.
    if (systemCode(error) !== "not-found") throw error;
    const { count, revision } = await client.json<{ count: number; revision: number }>({
      path: "/v1/kv/?prefix&count",
    });
    return { keys: count, revision };
  }
}

async function checkEmpty(client: RetryingClient): Promise<void> {
  const { keys: count } = await presentStore(client);
  if (count > 0)
    throw new WhitewaterError(
      "conflict",
      `There ${count === 1 ? "is" : "are"} ${formatCount(count, "keys")} already; --replace replaces them all.`,
    );
}

interface SentParts {
  readonly parts: number;
  readonly sum: number;
}

async function send(run: Run, upload: Upload, total: number): Promise<SentParts & { readonly revision: number }> {
  const { client, file, progress, bump, follower = (content) => content } = run;
  const { id, partBytes: maxBytes, beganAtMs } = upload;
  let parts = 0;
  let sum = 0;
  let done = 0;
  let revision = 0;
  const content = async function* () {
    for await (const piece of follower(contentOf(file))) {
      const { totals, versions = [] } = piece;
      revision = totals?.revision ?? revision;
      yield totals && bump !== undefined ? { ...piece, totals: bumpedTotals(totals, bump, beganAtMs) } : piece;
      // What a follower adds is beyond the total.
      if (done < total) for (const row of versions) done += quotaBytesOf(row as VersionRow);
    }
  };
  beginStep(run, STEPS.send, total);
  for await (const body of partsOf(content(), Math.min(PART_BYTES, maxBytes))) {
    if (body.length > maxBytes)
      throw new WhitewaterError(
        "too-large",
        `A value of the copy is longer than the members take (${maxBytes} bytes; MAX_REQUEST_KIB).`,
      );
    if (parts < upload.parts) progress.begin(STEPS.send, { total, done });
    else await client.json({ method: "PUT", path: `/v1/restore/${id}/${parts}`, body });
    progress.set(done);
    sum = crc32(body, sum);
    parts++;
  }
  return { parts, sum, revision };
}

/** A large backup is loaded only in the last step, which must not time out while it gets further. */
function followLoading({ client, progress }: Run, id: string, total: number): Disposable {
  let mostBytes = 0;
  const ask = async (): Promise<void> => {
    const { loadedBytes } = await requestJson<RestoreHeadway>(client.target, { path: `/v1/restore/${id}` });
    if (loadedBytes <= mostBytes) return;
    if (mostBytes === 0) progress.begin(STEPS.replace, { total, done: loadedBytes });
    mostBytes = loadedBytes;
    progress.set(loadedBytes);
    client.extendTimeout();
  };
  const timer = setInterval(() => ask().catch(() => undefined), HEADWAY_EVERY_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

async function finish(
  client: RetryingClient,
  id: string,
  request: SentParts & { readonly isFirst: boolean },
): Promise<{ readonly keys: number; readonly revision: number }> {
  try {
    return await client.json({ method: "POST", path: `/v1/restore/${id}`, body: JSON.stringify(request) });
  } catch (error) {
    if (systemCode(error) === "not-empty")
      throw new WhitewaterError("conflict", "There are keys by now; --replace replaces them all.", { cause: error });
    // If no answer was lost, a refusal means that the restore did not take place.
    if (!client.mayHaveTakenEffect && !isTransient(error)) throw error;
    throw new WhitewaterError(
      "unknown",
      `No member says whether the copy took the place of all keys: ${messageOf(error)}. Either all of it is there or nothing has changed. ` +
        "Look at a key once the cluster answers; to run this again would replace what was written since.",
      { cause: error },
    );
  }
}

export function nothingChangedError(cause: unknown, advice = ""): WhitewaterError {
  const text = messageOf(cause).replace(/\.$/, "");
  return new WhitewaterError(
    cause instanceof WhitewaterError ? cause.code : "refused",
    `${text}. Nothing was changed.${advice}`,
    { cause },
  );
}
