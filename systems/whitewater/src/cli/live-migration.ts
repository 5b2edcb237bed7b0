/** Live migration from etcd: copies its data, then follows its changes. Clients only pause for the last step. */
import type { Readable } from "node:stream";
import { pause } from "@coracle/base/async";
import { writeErr } from "@coracle/base/terminal";
import { WhitewaterError } from "../errors.ts";
import type { EtcdSource } from "./etcd-client.ts";
import { changesAfter, presentRevision } from "./etcd-source.ts";
import type { ChangeFollower } from "./restore.ts";

const QUIET_SECONDS = 10;

/**
 * After the snapshot, streams later writes at `source`, until the user presses Enter. If `input` ends instead, as in a
 * Job, nobody has said that the writers have stopped. Then it rejects with `conflict` unless `source` stays quiet.
 */
export function followUntilEnter(
  source: EtcdSource,
  input: Readable,
  waitForWrites: () => Promise<unknown> = () => pause(QUIET_SECONDS * 1000),
): ChangeFollower {
  let endedBy: "line" | "end" | undefined;
  const endBy = (cause: typeof endedBy): void => {
    endedBy ??= cause;
    // An open input would keep the process alive.
    input.destroy();
  };
  const askForLine = (): void => {
    if (input.readableEnded) endBy("end");
    else input.once("data", () => endBy("line")).once("end", () => endBy("end"));
    writeErr(`All of ${source.url} is copied, and is followed. Stop its writers, then press Enter.\n`);
  };
  return async function* (file) {
    let revision = 0;
    for await (const piece of followChanges(source, () => endedBy !== undefined, askForLine)(file)) {
      revision = piece.totals?.revision ?? revision;
      yield piece;
    }
    if (endedBy === "line") return;
    writeErr(`Standard input has ended. Checking that nobody writes to etcd for ${QUIET_SECONDS} s.\n`);
    await waitForWrites();
    if ((await presentRevision(source)) === revision) return;
    throw new WhitewaterError(
      "conflict",
      `${source.url} still takes writes, which the copy would lack. Stop its writers first, or keep standard input ` +
        "open (kubectl exec -i) and send a line once they have stopped.",
    );
  };
}

/** Not an error: the copy may be for a trial, and etcd may have been stopped by now. */
export async function warnOfLaterWrites(source: EtcdSource, copiedRevision: number): Promise<void> {
  const revision = await presentRevision(source).catch(() => 0);
  if (revision <= copiedRevision) return;
  writeErr(
    `${source.url} is at revision ${revision} by now, so the copy lacks writes. ` +
      "Before you move its clients, copy again with --follow --replace.\n",
  );
}

/**
 * Yields the snapshot's content, calls `onSnapshotSent`, and then yields etcd's later changes until `isOver`. The last
 * part's `totals` raise the snapshot's revision to the final one.
 */
export const followChanges = (source: EtcdSource, isOver: () => boolean, onSnapshotSent: () => void): ChangeFollower =>
  async function* (file) {
    const leases = new Set<bigint>();
    let revision = 0;
    let snapshotTotals = {};
    for await (const piece of file) {
      for (const { id = 0n } of piece.leases ?? []) leases.add(id);
      revision = piece.totals?.revision ?? revision;
      snapshotTotals = piece.totals ?? snapshotTotals;
      yield piece;
    }
    yield {}; // An empty part flushes the upload.
    onSnapshotSent();
    for await (const piece of changesAfter({ source, revision, leases, isOver }))
      yield piece.totals === undefined ? piece : { ...piece, totals: { ...snapshotTotals, ...piece.totals } };
  };
