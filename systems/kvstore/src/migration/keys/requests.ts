/**
 * How other commands ask the follower to copy keys again: only it may write, or their copies would race with its own.
 * A request is a note on the first shard, and is served once all positions have its id.
 */

import { pause } from "@coracle/base/async";
import { KvStoreError } from "../../errors.ts";
import { randomId } from "../begin.ts";
import { ImportError } from "../import-client.ts";
import { jsonBytes, type KeyId, MAX_LIST_BYTES, runsOf } from "../key-id.ts";
import { type CopyRequest, hasServed, REQUEST_NOTES } from "../progress.ts";
import type { StoreSide } from "../sides.ts";
import { statusOf, wrongPhase } from "../status.ts";

const POLL_MS = 10;
/** Enough for a failover of either side, or a restart of the follower. */
const MAX_ABSENCE_MS = 30_000;

/** Its methods reject with `refused` if the follower stays away, or the copy begins anew. */
export class CopyRequests {
  readonly #store: StoreSide;
  readonly #copy: string;
  readonly #note: string;
  readonly #signal: AbortSignal | undefined;

  /** `copy` is the id of the import. */
  constructor(store: StoreSide, copy: string, sender: keyof typeof REQUEST_NOTES, signal?: AbortSignal) {
    this.#store = store;
    this.#copy = copy;
    this.#note = REQUEST_NOTES[sender];
    this.#signal = signal;
  }

  /** Lets a follower that scans copy all that it has heard of by now. */
  catchUp(): Promise<void> {
    return this.#ask({ id: randomId(), keys: [], catchesUp: true });
  }

  /** Compare the keys afterwards: one may have ended up marked, or another request may have replaced this one. */
  async copy(ids: readonly KeyId[]): Promise<void> {
    for (const keys of runsOf(ids, MAX_LIST_BYTES, (id) => jsonBytes(id) + 1))
      await this.#ask({ id: randomId(), keys, catchesUp: false });
  }

  async #ask(request: CopyRequest): Promise<void> {
    await this.#store.first.note(this.#copy, this.#note, JSON.stringify(request));
    for (let seenAt = performance.now(); await pause(POLL_MS, this.#signal);) {
      const statuses = await this.#store.statuses();
      const records = statuses.map(({ record }) => record);
      if (records[0]?.phase === "finished") throw new ImportError("finished", "The store has taken over meanwhile.");
      if (records.some((record) => record?.id !== this.#copy || record.phase !== "importing"))
        throw new KvStoreError("refused", "The migration has ended, or its copy has begun anew.");
      if (hasServed(records)) return;
      const status = statusOf(statuses);
      if (status.phase === "following") seenAt = performance.now();
      if (status.phase === "failed" || performance.now() - seenAt > MAX_ABSENCE_MS) throw wrongPhase(status);
    }
    this.#signal?.throwIfAborted();
  }
}

/** Lets the follower go on, after a cutover that did not take place. */
export async function releaseFollower({ first }: StoreSide): Promise<void> {
  const { record } = await first.status();
  if (record?.notes[REQUEST_NOTES.cutover]) await first.note(record.id, REQUEST_NOTES.cutover, "");
}
