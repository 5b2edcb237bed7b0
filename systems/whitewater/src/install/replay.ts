/** Brings back a moment from a base backup and the archived log, with the members' own state machine. */
import { BackupError } from "@coracle/backup";
import type { Chunks, LogEntry, RecoveryContext, ShardHistory } from "@coracle/backup/archive";
import { messageOf, systemCode } from "../errors.ts";
import { keysText } from "../store/mass-changes.ts";
import { createStore } from "../store/store.ts";
import type { Store } from "../store/types.ts";

/** The only file of a base backup. */
export const BASE_FILE = "snapshot";
/** Their results are all in memory at once. */
const ENTRIES_AT_ONCE = 2048;

export type ReplayedEntry = Omit<LogEntry, "timeMs">;

type History = Pick<ShardHistory, "base" | "read" | "entries">;

/** Fills the empty `store`, which takes as much memory as it took in a member. */
export async function replay(
  { signal, log }: Omit<RecoveryContext, "scratch">,
  history: History,
  store = createStore(),
): Promise<Store> {
  await loadBase(store, history);
  log(`loaded the base backup: ${keysText(store.liveKeys)}`);
  for await (const batch of history.entries()) {
    for (const entries of slicesOf(batch)) {
      signal.throwIfAborted();
      await applySlice(store, entries);
    }
  }
  return store;
}

export function* slicesOf<T>(batch: readonly T[]): Iterable<readonly T[]> {
  for (let at = 0; at < batch.length; at += ENTRIES_AT_ONCE) yield batch.slice(at, at + ENTRIES_AT_ONCE);
}

export async function applySlice(store: Store, entries: readonly ReplayedEntry[]): Promise<void> {
  await store.apply(entries.map(({ index, epoch, data }) => ({ index, term: epoch, command: data })));
  await store.waitForReclaim();
}

/** The store stops reading at the last frame, but the archive checks the object only at its very end. */
async function loadBase(store: Store, history: History): Promise<void> {
  const chunks = history.read(BASE_FILE)[Symbol.asyncIterator]();
  const keptOpen: Chunks = { [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) };
  try {
    await store.restore(history.base.position.index, keptOpen);
  } catch (cause) {
    if (systemCode(cause) !== "bad-snapshot") throw cause;
    throw new BackupError("damaged", `The base backup is damaged: ${messageOf(cause)}.`, { cause });
  } finally {
    // If this throws too, its message is the better one: it names the object.
    for await (const _ of keptOpen);
  }
}
