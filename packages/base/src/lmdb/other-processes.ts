/**
 * Watches the read transactions that other processes have in a file, such as a command that takes a backup. If such a
 * process is killed, its transaction stays in LMDB's lock file, and no page is reused until somebody clears it.
 */
import { openReader, type Reader } from "../readers.ts";

const CHECK_MS = 5000;

/** The part of lmdb's `Database` that is used here. */
export interface LockTable {
  /** Clears the transactions of processes that are gone. */
  readerCheck(): number;
  /** A line for each slot: process, thread, and the transaction's id or "-". */
  readerList(): string;
}

/**
 * For the process that writes the file. Clears dead processes' transactions, and counts the others as readers. Those
 * can't be ended from here, so their programs need deadlines of their own. Call the result before closing the file.
 */
export function watchOtherProcesses(env: LockTable): () => void {
  const readers = new Map<string, Reader>();
  const track = (slots: readonly string[]): void => {
    for (const [slot, reader] of readers) {
      reader.progress();
      if (slots.includes(slot)) continue;
      reader.close();
      readers.delete(slot);
    }
    for (const slot of slots) if (!readers.has(slot)) readers.set(slot, openReader({ owner: "another process" }));
  };
  const timer = setInterval(() => track(liveSlots(env)), CHECK_MS).unref();
  return () => {
    clearInterval(timer);
    track([]);
  };
}

function liveSlots(env: LockTable): readonly string[] {
  try {
    env.readerCheck();
    const slots = [...env.readerList().matchAll(/^ *(\d+) \w+ \d+$/gm)];
    return slots.filter(([, pid]) => Number(pid) !== process.pid).map(([slot]) => slot);
  } catch {
    // The file's own reads and writes report what is wrong with it.
    return [];
  }
}
