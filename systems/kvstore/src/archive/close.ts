/** The agent's part in closing a store, and in opening it again. ../server/closure.ts says what that means. */
import { BackupError } from "@coracle/backup";
import { pause } from "@coracle/base/async";
import type { Member, Members } from "./members.ts";

const TIMEOUT_MS = 15_000;
const REPEAT_MS = 50;

/** See `BackupSource.setClosed`. If it rejects since a shard does not confirm, the others stay as they were told. */
export async function setClosed(members: Members, reason: string | undefined, signal: AbortSignal): Promise<void> {
  const order = reason === undefined ? ["OPEN"] : ["CLOSE", reason];
  const deadline = performance.now() + TIMEOUT_MS;
  const [shards, done] = [new Set([0]), new Set<number>()];
  for (;;) {
    signal.throwIfAborted();
    const found = await members.survey(() => false);
    if (reason !== undefined) checkVersions(found);
    const tell = async ({ client, report }: Member): Promise<void> => {
      for (const shard of report.shards) shards.add(shard);
      // An older primary has never been closed. A member that fails is asked again in the next round.
      const isDone = report.canClose
        ? (await client.call("ARCHIVE", ...order).catch(() => 0)) === 1
        : report.role === "primary";
      if (isDone) done.add(report.shard);
    };
    await Promise.all(found.map(tell));
    const late = [...shards].filter((shard) => !done.has(shard));
    if (late.length === 0) return;
    if (performance.now() > deadline) {
      const state = reason === undefined ? "open" : "closed";
      throw members.unavailable(`No primary of shard ${late.join(", ")} has confirmed that it is ${state}.`);
    }
    await pause(REPEAT_MS, signal);
  }
}

/** An older member would serve clients as soon as it leads. */
function checkVersions(found: readonly Member[]): void {
  const older = new Set(found.filter(({ report }) => !report.canClose).map(({ report }) => report.id));
  if (older.size === 0) return;
  throw new BackupError(
    "refused",
    `The store can't be closed while it has members of a version before 0.4.0 (${[...older].join(", ")}). Upgrade them, or stop the store.`,
  );
}
