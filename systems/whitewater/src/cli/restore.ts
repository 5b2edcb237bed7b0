/**
 * Restores a backup into a running cluster. The file is uploaded in parts, to any member that answers, and takes effect
 * atomically with a final commit request. That request is idempotent, and is retried until a member reports its
 * outcome, so the user can be told whether the data was replaced.
 */
import { setTimeout as delay } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { messageOf, systemCode, WhitewaterError, type WhitewaterErrorCode } from "../errors.ts";
import type { LogEnd } from "../http/log-messages.ts";
import type { Draft } from "../proto/message.ts";
import type { BackupPart } from "../store/backup-restore.ts";
import { checkFile, contentOf, partsOf, summaryOf } from "./backup-file.ts";
import { type HttpRequest, requestJson, sendRequest, type Target } from "./client.ts";
import { bumpedTotals, type RevisionBump } from "./revision-bump.ts";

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
}

/** Larger parts would hold up heartbeats. Only a single larger value makes a larger part. */
const PART_BYTES = 1 << 20;
const LOG_EVERY_BYTES = 16 << 20;
const PAUSE_MS = 200;
/** Errors on which a request is retried until its timeout, such as during an election or a restart. */
const TRANSIENT_CODES: ReadonlySet<string | undefined> = new Set<WhitewaterErrorCode | undefined>([
  "unreachable",
  "timeout",
  "indeterminate",
  "no-leader",
  "lagging",
  "loading",
  "leader-changed",
  "not-formed",
  "stopped",
  "unhealthy",
  "overloaded",
  "too-many-requests",
]);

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
  /** Gets a line for each step, and for each 16 MiB that the members have taken. */
  readonly log?: ((line: string) => void) | undefined;
}

/** Rejects if nothing changed, or with `unknown` if in doubt. */
export async function restore(
  target: Target,
  file: string,
  isReplacing: boolean,
  { timeoutMs = 60_000, follower = (content) => content, bump, isDryRun, keepReplaced, log }: RestoreSettings = {},
): Promise<RestoreResult> {
  const client = new RetryingClient(target, timeoutMs);
  let id: string | undefined;
  try {
    log?.("checking the file");
    await checkFile(file);
    if (!isReplacing) await checkEmpty(client);
    if (isDryRun) return { ...(await summaryOf(file)), presentKeys: (await presentStore(client)).keys };
    const replacedFile = keepReplaced && (await presentStore(client)).revision > 1 && (await keepReplaced());
    const session = await client.json<RestoreSession>({ method: "POST", path: "/v1/restore?copy" });
    id = session.id;
    if (session.isCopy !== true)
      throw new WhitewaterError(
        "conflict",
        "The members run an older version. Upgrade them, or use that version's command.",
      );
    log?.("sending it to the members");
    const { revision, ...sent } = await send(client, id, follower(contentOf(file)), session.partBytes, { bump, log });
    log?.("replacing all keys");
    const { keys, revision: newRevision } = await finish(client, id, { ...sent, isFirst: !isReplacing });
    return { keys, revision, ...(bump !== undefined && { newRevision }), ...(replacedFile && { replacedFile }) };
  } catch (error) {
    if (systemCode(error) === "unknown") throw error;
    // If this fails, the members remove the parts by themselves after a minute.
    if (id !== undefined)
      await sendRequest(target, { method: "DELETE", path: `/v1/restore/${id}` }).catch(() => undefined);
    throw nothingChangedError(error);
  }
}

interface RestoreSession {
  readonly id: string;
  readonly partBytes: number;
  /** Missing if a member of an earlier version answers, which can't restore revisions. */
  readonly isCopy?: boolean;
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
  if (count > 0) throw new WhitewaterError("conflict", `There are ${count} keys already; --replace replaces them all.`);
}

interface SentParts {
  readonly parts: number;
  readonly sum: number;
}

async function send(
  client: RetryingClient,
  id: string,
  backup: AsyncIterable<Draft<BackupPart>>,
  maxBytes: number,
  { bump, log }: RestoreSettings,
): Promise<SentParts & { readonly revision: number }> {
  let parts = 0;
  let sum = 0;
  let sentBytes = 0;
  let revision = 0;
  const content = async function* () {
    for await (const piece of backup) {
      const { totals } = piece;
      revision = totals?.revision ?? revision;
      yield totals && bump !== undefined ? { ...piece, totals: bumpedTotals(totals, bump, Date.now()) } : piece;
    }
  };
  for await (const body of partsOf(content(), Math.min(PART_BYTES, maxBytes))) {
    if (body.length > maxBytes)
      throw new WhitewaterError(
        "too-large",
        `A value of the copy is longer than the members take (${maxBytes} bytes; MAX_REQUEST_KIB).`,
      );
    await client.json({ method: "PUT", path: `/v1/restore/${id}/${parts}`, body });
    sum = crc32(body, sum);
    parts++;
    sentBytes += body.length;
    if (sentBytes % LOG_EVERY_BYTES < body.length) log?.(`${Math.floor(sentBytes / 2 ** 20)} MiB sent`);
  }
  return { parts, sum, revision };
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
    if (!client.mayHaveTakenEffect && !TRANSIENT_CODES.has(systemCode(error))) throw error;
    throw new WhitewaterError(
      "unknown",
      `No member says whether the copy took the place of all keys: ${messageOf(error)}. Either all of it is there or nothing has changed. ` +
        "Look at a key once the cluster answers; to run this again does no harm.",
      { cause: error },
    );
  }
}

/** Sends idempotent requests, and retries them on transient errors. */
class RetryingClient {
  /** Set once an attempt at the current request has gone unanswered. */
  mayHaveTakenEffect = false;
  readonly #target: Target;
  readonly #timeoutMs: number;

  constructor(target: Target, timeoutMs: number) {
    this.#target = target;
    this.#timeoutMs = timeoutMs;
  }

  async json<T>(request: HttpRequest): Promise<T> {
    this.mayHaveTakenEffect = false;
    const deadline = performance.now() + this.#timeoutMs;
    for (;;) {
      try {
        return await requestJson<T>(this.#target, { ...request, isRepeatable: true });
      } catch (error) {
        const code = systemCode(error);
        this.mayHaveTakenEffect ||= code === "timeout" || code === "indeterminate";
        if (!TRANSIENT_CODES.has(code) || this.#target.signal?.aborted || performance.now() > deadline) throw error;
      }
      await delay(PAUSE_MS);
    }
  }
}

function nothingChangedError(cause: unknown): WhitewaterError {
  const text = messageOf(cause).replace(/\.$/, "");
  return new WhitewaterError(
    cause instanceof WhitewaterError ? cause.code : "refused",
    `${text}. Nothing was changed.`,
    { cause },
  );
}
