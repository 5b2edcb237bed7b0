/** Live migration from etcd: copies its data, then follows its changes. Clients only pause for the last step. */
import type { Readable } from "node:stream";
import type { EtcdSource } from "./etcd-client.ts";
import { changesAfter } from "./etcd-source.ts";
import type { ChangeFollower } from "./restore.ts";

const INPUT_ENDED =
  "Standard input has ended, so the copy ends now. Later writes to etcd are not copied. If its writers still run, " +
  "copy again with --replace and keep standard input open (kubectl exec -i).\n";

/** After the snapshot, streams later writes at `source`, until the user presses Enter or `input` ends. */
export function followUntilEnter(source: EtcdSource, input: Readable): ChangeFollower {
  let isOver = false;
  const end = (): void => {
    isOver = true;
    // An open input would keep the process alive.
    input.destroy();
  };
  const endWithoutLine = (): void => {
    if (!isOver) process.stderr.write(INPUT_ENDED);
    end();
  };
  return followChanges(
    source,
    () => isOver,
    () => {
      if (input.readableEnded) return endWithoutLine();
      input.once("data", end).once("end", endWithoutLine);
      process.stderr.write(`All of ${source.url} is copied, and is followed. Stop its writers, then press Enter.\n`);
    },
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
