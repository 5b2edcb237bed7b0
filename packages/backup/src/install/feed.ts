/** Sends a shard's history to its members. The archive is read once for all, and each gets only what it lacks. */
import type { Chunks } from "../destination/types.ts";
import { BackupError, MemberError } from "../errors.ts";
import type { HistoryReader } from "../recovery/history.ts";
import { allEnded, type Link } from "./links.ts";
import { covers, encodeLog, type Part, PIECE_BYTES, type Piece } from "./protocol.ts";
import type { InstallJob } from "./types.ts";

/** Resolves once all have staged their copies. `onAnswer` is called whenever a status may have changed. */
export async function feedShard(
  links: readonly Link[],
  reader: HistoryReader,
  job: InstallJob,
  onAnswer: () => void,
): Promise<void> {
  const { shard, base, read } = reader.history;
  const settle = async (link: Link, request: Promise<void>): Promise<void> => {
    for (await request; isBusy(link, job); await link.call("status", {})) onAnswer();
    onAnswer();
  };
  await allEnded(links.map((link) => settle(link, link.call("begin", { job, shard, base }))));
  for (let part = nextPart(links); part !== undefined; part = nextPart(links)) {
    const content = typeof part === "string" ? read(part) : encodeLog(reader.entriesAfter(part));
    for await (const piece of piecesOf(part, content)) {
      const request = { jobId: job.id, part, offset: piece.offset };
      const takers = links.filter(({ status }) => covers(piece, status.wanted));
      await allEnded(takers.map((link) => settle(link, link.call("piece", request, piece.bytes))));
    }
  }
}

/** Whether it works on what it has. Throws if it will never have a copy. */
function isBusy({ id, status }: Link, job: InstallJob): boolean {
  if (status.kind !== "waiting") throw new MemberError(`${id} ${status.reason ?? "no longer waits"}`);
  if (status.job && status.job.id !== job.id)
    throw new BackupError("refused", `Another restore has taken this one's place on ${id}.`);
  if (status.failure !== undefined)
    throw new BackupError("refused", `${id} could not install the backup, and still waits for one: ${status.failure}`);
  if (!status.staged && !status.headway) throw new MemberError(`${id} was restarted`);
  return !status.staged && !status.wanted;
}

/** Files come first, so that a member that is behind catches up, and the log is read for all together. */
function nextPart(links: readonly Link[]): Part | undefined {
  const parts = links.flatMap(({ status }) => status.wanted?.part ?? []);
  return parts.find((part) => typeof part === "string") ?? parts[0];
}

export async function* piecesOf(part: Part, content: Chunks): AsyncGenerator<Piece> {
  // A piece is copied into its requests before the next is made.
  const buffer = Buffer.allocUnsafe(PIECE_BYTES);
  let [offset, filled] = [0, 0];
  for await (const chunk of content)
    for (let at = 0; at < chunk.length;) {
      const slice = chunk.subarray(at, at + PIECE_BYTES - filled);
      buffer.set(slice, filled);
      at += slice.length;
      filled += slice.length;
      if (filled < PIECE_BYTES) break;
      yield { part, offset, bytes: buffer };
      [offset, filled] = [offset + filled, 0];
    }
  if (filled > 0) yield { part, offset, bytes: buffer.subarray(0, filled) };
  yield { part, offset: offset + filled, bytes: buffer.subarray(0, 0) };
}
