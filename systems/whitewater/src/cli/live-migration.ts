/** Live migration from etcd: copies its data, then follows its changes. Clients only pause for the last step. */
import type { Readable } from "node:stream";
import type { EtcdSource } from "./etcd-client.ts";
import { changesAfter } from "./etcd-source.ts";
import type { ChangeFollower } from "./restore.ts";

/** After the copy, adds what is written at `source`, until a line or the end of `input` arrives. */
export function followUntilEnter(source: EtcdSource, input: Readable): ChangeFollower {
  let isOver = false;
  const end = (): void => {
    isOver = true;
    // An open input would keep the process alive.
    input.destroy();
  };
  return followChanges(
    source,
    () => isOver,
    () => {
      input.once("data", end).once("end", end);
      process.stderr.write(`All of ${source.url} is copied, and is followed. Stop its writers, then press Enter.\n`);
    },
  );
}

/** `copied` is called once all of the file has been sent. */
export const followChanges = (source: EtcdSource, isOver: () => boolean, copied: () => void): ChangeFollower =>
  async function* (file) {
    const leases = new Set<bigint>();
    let revision = 0;
    let head = {};
    for await (const piece of file) {
      for (const { id = 0n } of piece.leases ?? []) leases.add(id);
      revision = piece.totals?.revision ?? revision;
      head = piece.totals ?? head;
      yield piece;
    }
    yield {};
    copied();
    for await (const piece of changesAfter({ source, revision, leases, isOver }))
      yield piece.totals === undefined ? piece : { ...piece, totals: { ...head, ...piece.totals } };
  };
