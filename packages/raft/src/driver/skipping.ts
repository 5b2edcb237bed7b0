/** Lets an operator skip an entry on which every member's state machine fails. */
import { crc32 } from "node:zlib";
import type { LogEntry } from "../core/types.ts";
import { RaftError } from "../errors.ts";
import type { LogSink } from "../options.ts";
import type { Folder } from "./folder.ts";
import type { Snapshotter } from "./snapshotter.ts";

/** `INDEX-CHECKSUM`. With the checksum, a setting that was left behind skips nothing in another log. */
export const entryName = ({ index, command }: LogEntry): string =>
  `${index}-${crc32(command ?? "")
    .toString(16)
    .padStart(8, "0")}`;

/** `entries` are those that the state machine was applying; none if it was restoring a snapshot. */
export function applyFailure(cause: unknown, entries: readonly LogEntry[]): RaftError {
  const [first, second] = entries;
  const failure = (where: string, advice = "") =>
    new RaftError("failed", `the state machine failed${where}: ${String(cause)}${advice}`, { cause });
  if (!first) return failure("");
  if (second)
    return failure(` between entries ${first.index} and ${entries.at(-1)?.index}`, "; a restart names the entry");
  return failure(` at entry ${entryName(first)}`, "; if it does so on every member, have all of them skip that entry");
}

/** Also drops the log up to the entry, so that a member which joins later, without the setting, never gets it. */
export function recordSkip(folder: Folder, snapshotter: Snapshotter, logger: LogSink, entry: string): void {
  Promise.all([folder.recordSkipped(entry), snapshotter.writeNow(0)]).then(
    () => logger.warn({ entry }, "skipped an entry as told, and recorded that"),
    (error: unknown) => logger.error({ entry, error: String(error) }, "skipped an entry, but could not record that"),
  );
}
