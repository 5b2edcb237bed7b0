/**
 * Uploads new content to one primary (server/commands/staged-restore.ts), and compares it there before it replaces
 * anything. No client can change it yet, so a difference is a fault, and finding one has cost no data.
 *
 * An upload goes on where an earlier one has stopped. Each part carries a mark, the hash of all parts up to it. A client
 * that finds parts makes its own once more, without sending them, and keeps those only if it arrives at the same mark.
 * A checksum of the file would not do: the parts also depend on the time, the options, the shard's slots and the
 * release.
 */
import { createHash } from "node:crypto";
import type { Client } from "../client/client.ts";
import { unlessUnknown } from "../client/freeze.ts";
import { encodeWords } from "../client/request.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import { allSettledOrThrow } from "../find-shards.ts";
import { RowSums } from "../store/row-sums.ts";
import { RestoreProgress, STEPS } from "./restore-progress.ts";

type Words = readonly (string | Uint8Array)[];

/** Resolves once the next part may follow. `subject` is the key or library to name if the part is refused. */
export type SendPart = (subcommand: string, words: Words, subject?: string) => Promise<unknown>;

export interface Sent {
  readonly sums: RowSums;
  /** How many keys commands have made. Their rows are not known here, so only the strings can be compared. */
  readonly builtKeys: number;
}

/** Sends all of the data, in the same parts each time. `maxBytes` is the longest argument that the server accepts. */
export type Send = (sendPart: SendPart, maxBytes: number) => Promise<Sent | undefined>;

/** The command that replaces all keys by the staged data. */
export type CommitCommand = Words;

export interface Upload {
  readonly client: Client;
  readonly id: string;
  readonly commitCommand: CommitCommand;
  /** Undefined if the primary is too old to compare it. */
  readonly sent: Sent | undefined;
  readonly isResumable: boolean;
  /** How many parts were there already. */
  readonly keptParts: number;
}

interface UploadOptions {
  readonly timeMs?: number;
  readonly progress?: RestoreProgress;
}

/** Replies take long to reach a machine outside the cluster, so parts are sent ahead of them. */
const MAX_PARTS_AHEAD = 8;
const LARGE_PART_BYTES = 1 << 20;
const MAX_STALL_MS = 60_000;

const OTHER_PARTS = new KvStoreError("refused", "the members hold the parts of another restore");

/** A mark begins with the time by which expired keys were left out. With another time, the parts would differ. */
export const timeInMark = (mark: string | undefined): number | undefined =>
  Number.parseInt(mark ?? "", 10) || undefined;

/** Sends everything but the last step. */
export async function stageRestore(client: Client, send: Send, options: UploadOptions = {}): Promise<Upload> {
  const resumed = await client.call("REPLACEMENT", "RESUME").catch(unlessUnknown);
  const sendAfter = (reply: unknown) => sendRest(client, reply as Opening, send, options);
  if (!resumed) return { ...(await sendAfter(await client.call("REPLACEMENT", "BEGIN"))), sent: undefined };
  return sendAfter(resumed).catch(async (error: unknown) => {
    if (error !== OTHER_PARTS) throw error;
    return sendAfter(await client.call("REPLACEMENT", "RESUME", "ANEW"));
  });
}

/** The reply to RESUME. The last two are absent if the upload can't be resumed. */
type Opening = readonly [id: Buffer, maxBytes: number, parts?: number, mark?: Buffer];

async function sendRest(
  client: Client,
  [idBytes, maxBytes, keptParts = 0, keptMark]: Opening,
  send: Send,
  { timeMs = 0, progress = new RestoreProgress() }: UploadOptions,
): Promise<Upload> {
  const [id, isResumable] = [String(idBytes), keptMark !== undefined];
  const hash = createHash("sha256");
  const replies: Promise<void>[] = [];
  let parts = 0;
  const sendPart: SendPart = async (subcommand, words, subject) => {
    progress.signal?.throwIfAborted();
    const [number, rest] = [parts++, encodeWords(words)];
    const mark = `${timeMs}-${hash.update(subcommand).update(rest.bytes).copy().digest("hex")}`;
    if (parts === keptParts && mark !== String(keptMark)) throw OTHER_PARTS;
    if (parts <= keptParts) return progress.restartRate();
    const reply = client
      .callWith(["REPLACEMENT", subcommand, id, isResumable ? `${number}/${mark}` : `${number}`], rest)
      .then(
        () => {
          if (isResumable) progress.storedParts++;
        },
        (error: unknown) => Promise.reject(withSubject(subject, error)),
      );
    // It is awaited later, unless an earlier part fails.
    reply.catch(() => {});
    replies.push(reply);
    while (replies.length > (rest.bytes.length > LARGE_PART_BYTES ? 0 : MAX_PARTS_AHEAD)) await replies.shift();
  };
  const sent = await send(sendPart, maxBytes);
  for (const reply of replies) await reply;
  if (parts < keptParts) throw OTHER_PARTS;
  return { client, id, commitCommand: ["REPLACEMENT", "FINISH", id, String(parts)], sent, isResumable, keptParts };
}

/** Only the server knows what is too large for its memory, and which libraries it can compile. */
const withSubject = (subject: string | undefined, cause: unknown): unknown =>
  subject !== undefined && messageOf(cause).startsWith("ERR")
    ? new KvStoreError("refused", `${messageOf(cause)} (at ${subject})`, { cause })
    : cause;

/** Rejects with `refused`, and drops the upload, if a primary's data file has other rows than were sent. */
export async function compareUploads(uploads: readonly Upload[], progress: RestoreProgress): Promise<void> {
  const total = uploads.reduce((sum, { sent }) => sum + (sent ? sent.sums.rows + sent.builtKeys : 0), 0);
  progress.begin(STEPS.comparing, { total, unit: "rows" });
  await allSettledOrThrow(uploads.map((upload) => compare(upload, progress)));
  progress.begin(STEPS.replacing);
}

async function compare({ client, id, sent }: Upload, progress: RestoreProgress): Promise<void> {
  if (!sent) return;
  await flush(client, id);
  const found = new RowSums();
  for (let cursor: Buffer | string | null = ""; cursor !== null;) {
    progress.signal?.throwIfAborted();
    const [next, rows, strings, others] = (await client.call("REPLACEMENT", "SUM", id, cursor)) as SumReply;
    found.add(rows, strings, others);
    progress.add(rows);
    cursor = next;
  }
  if (found.strings === sent.sums.strings && (sent.builtKeys > 0 || found.others === sent.sums.others)) return;
  await client.call("REPLACEMENT", "DROP", id);
  throw new KvStoreError("refused", "the keys that were read back differ from those that were sent");
}

type SumReply = readonly [next: Buffer | null, rows: number, strings: number, others: number];

/** Waits for as long as the primary's disk makes progress. */
async function flush(client: Client, id: string): Promise<void> {
  let [lastBytes, deadline] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  while (performance.now() < deadline) {
    const pendingBytes = await client.call("REPLACEMENT", "FLUSH", id);
    if (typeof pendingBytes !== "number") return;
    if (pendingBytes < lastBytes) deadline = performance.now() + MAX_STALL_MS;
    lastBytes = pendingBytes;
  }
  throw new KvStoreError(
    "connection",
    `The primary has written nothing to its data file for ${MAX_STALL_MS / 1000} s.`,
  );
}
