/**
 * Opens an LMDB file that other processes may open too, as a backup or an audit does beside a running node.
 *
 * When lmdb 3.5 opens a file, it reads the id of the last commit, and then writes it into the shared lock file, without
 * any lock (OpenLDAP's ITS#9496). That undoes each commit that another process has made in between, even if the file
 * is opened only for reading. The writer then goes on from the earlier state, and may corrupt the file.
 *
 * So an open and a commit exclude each other, by an advisory lock on the data file, which LMDB itself never locks. The
 * kernel releases it if its holder is killed. Repairing the id afterwards would be too late for the next commit.
 */
import { closeSync, fstatSync, openSync } from "node:fs";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { codeOf, messageOf } from "@coracle/base";
import { dataFileIn } from "@coracle/base/lmdb";

/** The part of fs-native-extensions that is used here. Its locks belong to the descriptor, and not to the process. */
interface Locks {
  tryLock(descriptor: number): boolean;
  waitForLockSync(descriptor: number, options?: { shared: boolean }): void;
  unlock(descriptor: number): void;
}

/** The methods through which lmdb commits what this project writes. All tables of an open file share them. */
interface Committing {
  transactionSync(...args: unknown[]): unknown;
  batch(...args: unknown[]): Promise<unknown>;
}

const RETRY_MS = 1;

/** The files that this thread has locked for a commit. Waiting for one of them would never end. */
const committing = new Set<string>();

/**
 * `open` must open the file in `dir` with lmdb. This first waits for a commit that is under way. A writer must then
 * commit only by `transactionSync`, `putSync` and `batch`. Since 0.5.0.
 */
export function openLmdb<Root extends { close(): Promise<void> }>(
  dir: string,
  role: "reader" | "writer",
  open: () => Root,
): Root {
  const root = betweenCommits(dir, open);
  const lock = role === "writer" ? DataFileLock.of(dir, "r+") : undefined;
  if (!lock) return root;
  const methods: Committing = Object.getPrototypeOf(root);
  const [{ transactionSync, batch }, { close }] = [methods, root];
  methods.transactionSync = function (...args) {
    return lock.whileCommitting(() => transactionSync.apply(this, args));
  };
  methods.batch = function (...args) {
    return lock.untilCommitted(() => batch.apply(this, args));
  };
  root.close = () => close.call(root).finally(() => lock.close());
  return root;
}

function betweenCommits<Root>(dir: string, open: () => Root): Root {
  const lock = DataFileLock.of(dir, "r");
  try {
    lock?.awaitCommit();
    return open();
  } finally {
    lock?.close();
  }
}

class DataFileLock {
  readonly #locks: Locks = createRequire(import.meta.url)("fs-native-extensions");
  readonly #descriptor: number;
  readonly #file: string;
  #isClosed = false;

  /** Undefined if the file has yet to be created. Also, with a warning, where the platform or the file system has no such locks. */
  static of(dir: string, flags: "r" | "r+"): DataFileLock | undefined {
    let lock: DataFileLock | undefined;
    try {
      lock = new DataFileLock(dataFileIn(dir), flags);
      lock.#locks.unlock(lock.#descriptor);
      return lock;
    } catch (error) {
      lock?.close();
      const reason = messageOf(error).split("\n")[0];
      if (codeOf(error) !== "ENOENT") process.emitWarning(`Only one process at a time may open ${dir}: ${reason}`);
      return undefined;
    }
  }

  private constructor(path: string, flags: string) {
    this.#descriptor = openSync(path, flags);
    const { dev, ino } = fstatSync(this.#descriptor, { bigint: true });
    this.#file = `${dev}:${ino}`;
  }

  /** Keeps further commits away until `close`. Within the process that commits, lmdb opens no file a second time. */
  awaitCommit(): void {
    if (!committing.has(this.#file)) this.#locks.waitForLockSync(this.#descriptor, { shared: true });
  }

  whileCommitting<T>(commit: () => T): T {
    if (this.#isClosed || committing.has(this.#file)) return commit();
    this.#locks.waitForLockSync(this.#descriptor);
    using _held = this.#hold();
    return commit();
  }

  /** Never blocks the thread. */
  async untilCommitted<T>(commit: () => Promise<T>): Promise<T> {
    while (!this.#isClosed && !this.#tryLock()) await sleep(RETRY_MS);
    using _held = this.#isClosed ? undefined : this.#hold();
    return await commit();
  }

  close(): void {
    if (!this.#isClosed) closeSync(this.#descriptor);
    this.#isClosed = true;
  }

  #tryLock(): boolean {
    try {
      return !committing.has(this.#file) && this.#locks.tryLock(this.#descriptor);
    } catch (error) {
      // POSIX allows this code, too, for a lock that another process has.
      if (codeOf(error) === "EACCES") return false;
      throw error;
    }
  }

  #hold(): Disposable {
    committing.add(this.#file);
    return {
      [Symbol.dispose]: () => {
        committing.delete(this.#file);
        if (!this.#isClosed) this.#locks.unlock(this.#descriptor);
      },
    };
  }
}
