/**
 * While a `power-loss` is armed, records how to undo this thread's changes of files.
 *
 * This wraps the binding below `node:fs`, and not its public functions. Callbacks, promises, FileHandles, streams and
 * `flush` all end in these few calls, so no sync is missed. And Node.js looks them up at each call, so they need not
 * be wrapped until a fault is armed. A write by a call that is not listed here is kept, like one of native code.
 */
import { constants } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { FollowedFile } from "../follow-file.ts";
import { type Method, wrap } from "../wrap.ts";
import { sleepSync } from "./disk.ts";
import { ARMING_MS } from "./journal-records.ts";
import { type AfterCall, JournalWriter } from "./journal-writer.ts";
import type { PodFaults } from "./pod-faults.ts";
import { splitWriteFile } from "./split-write-file.ts";

type Path = string | Uint8Array;
type BeforeCall = (journal: JournalWriter, ...args: never[]) => AfterCall;

/** The pod is killed long before. If the fault is called off instead, the sync was only slow. */
const HANG_MS = 3000;

const textOf = (path: Path): string => Buffer.from(path as string).toString();
const open: BeforeCall = (journal, path: Path, flags: number) => journal.open(textOf(path), flags);
const sync: BeforeCall = (journal, fd: number) => journal.sync(fd);
const barrier: BeforeCall = (journal) => journal.barrier();

const calls: Readonly<Record<string, BeforeCall>> = {
  open,
  openFileHandle: open,
  writeBuffer: (journal, fd: number, bytes: Uint8Array, _start, length: number | undefined, position) =>
    journal.write(fd, length ?? bytes.byteLength, position),
  writeBuffers: (journal, fd: number, parts: Uint8Array[], position) => {
    const lengthBytes = parts.reduce((sum, part) => sum + part.byteLength, 0);
    return journal.write(fd, lengthBytes, position);
  },
  writeString: (journal, fd: number, text: string, position, encoding: BufferEncoding) =>
    journal.write(fd, Buffer.byteLength(text, encoding), position),
  writeFileUtf8: (journal, file: Path | number, text: string, flags: number) =>
    typeof file === "number"
      ? journal.write(file, Buffer.byteLength(text))
      : journal.open(textOf(file), flags, Buffer.byteLength(text)),
  copyFile: (journal, _from, to: Path) => journal.open(textOf(to), constants.O_CREAT | constants.O_TRUNC),
  ftruncate: (journal, fd: number, sizeBytes: number) => journal.truncate(fd, sizeBytes),
  fsync: sync,
  fdatasync: sync,
  rename: (journal, from: Path, to: Path) => journal.changeName(textOf(to), { path: textOf(from), isMoved: true }),
  link: (journal, from: Path, to: Path) => journal.changeName(textOf(to), { path: textOf(from), isMoved: false }),
  unlink: (journal, path: Path) => journal.changeName(textOf(path)),
  rmSync: (journal, path: Path) => journal.removeTree(textOf(path)),
  mkdir: (journal, path: Path) => journal.makeFolder(textOf(path)),
  mkdtemp: barrier,
  rmdir: barrier,
  symlink: barrier,
};

/**
 * Records whenever the pod's faults name a journal. Call the returned function before each write and sync: a worker
 * that waits with `Atomics.wait` hears of no change, and may be the one that syncs what others write.
 */
export function followPowerLoss(faults: FollowedFile<PodFaults>, dir: string): () => void {
  const recorder = new Recorder();
  splitWriteFile(() => recorder.isArmed);
  const follow = ({ journal, syncsHang }: PodFaults): void => {
    recorder.syncDelayMs = syncsHang ? HANG_MS : 0;
    recorder.recordTo(journal && join(dir, journal));
  };
  faults.onChange(() => follow(faults.current()));
  follow(faults.current());
  let checkedAtMs = 0;
  return () => {
    const nowMs = process.uptime() * 1000;
    if (nowMs - checkedAtMs < ARMING_MS) return;
    checkedAtMs = nowMs;
    follow(faults.peek());
  };
}

class Recorder {
  syncDelayMs = 0;
  #path: string | undefined;
  #journal: JournalWriter | undefined;
  #hasWrapped = false;
  /** Set during the journal's own calls, which are not recorded. */
  #isRecording = false;

  get isArmed(): boolean {
    return this.#journal !== undefined;
  }

  recordTo(path: string | undefined): void {
    if (path === this.#path) return;
    this.#path = path;
    this.#journal?.close();
    this.#journal = undefined;
    if (path === undefined) return;
    try {
      if (!this.#hasWrapped) this.#wrapBinding();
      this.#journal = new JournalWriter(path);
    } catch {
      // The fault is over already, or the binding is forbidden. The cluster refuses a pod that does not record.
    }
  }

  #wrapBinding(): void {
    const binding = fsBinding();
    this.#hasWrapped = true;
    for (const [name, before] of Object.entries(calls))
      wrap(binding, name, (original) => this.#recorded(original.bind(binding), before));
  }

  #recorded(call: Method, before: BeforeCall): Method {
    return (...args) => {
      const journal = this.#journal;
      const after = journal && this.#record(journal, () => before(journal, ...(args as never[])));
      if (!journal || !after) return call(...args);
      const delayMs = after.isSync ? this.syncDelayMs : 0;
      return observe(call, args, delayMs, (hasSucceeded) => this.#record(journal, () => after(hasSucceeded)));
    };
  }

  #record<T>(journal: JournalWriter, work: () => T): T | undefined {
    if (this.#isRecording || journal !== this.#journal) return undefined;
    this.#isRecording = true;
    try {
      return work();
    } catch {
      return void journal.invalidate();
    } finally {
      this.#isRecording = false;
    }
  }
}

/** Without the warning of `--pending-deprecation`, which `--throw-deprecation` turns into a crash. */
function fsBinding(): object {
  const { noDeprecation } = process;
  // An assignment would throw with `--no-deprecation`, which makes the property read-only.
  Reflect.set(process, "noDeprecation", true);
  try {
    return (process as unknown as { binding(name: string): object }).binding("fs");
  } finally {
    Reflect.set(process, "noDeprecation", noDeprecation);
  }
}

/** The binding's last argument: a request with a callback, or an object that takes the error of a synchronous call. */
interface Request {
  oncomplete?: Method;
  readonly errno?: number;
}

/** Makes the call, and reports its end in whichever of the three styles it has. Success comes `delayMs` late. */
function observe(call: Method, args: unknown[], delayMs: number, onEnd: (hasSucceeded: boolean) => void): unknown {
  const request = args.at(-1) as Request | undefined;
  const callback = request?.oncomplete;
  if (callback) {
    request.oncomplete = function (...results) {
      const complete = (): unknown => {
        onEnd(!results[0]);
        return callback.apply(this, results);
      };
      return delayMs > 0 ? setTimeout(complete, delayMs) : complete();
    };
    return call(...args);
  }
  const end = (result: unknown): unknown => {
    onEnd(request?.errno === undefined);
    return result;
  };
  const fail = (error: unknown): never => {
    onEnd(false);
    throw error;
  };
  try {
    const result = call(...args);
    if (result instanceof Promise)
      return result.then((value) => (delayMs > 0 ? delay(delayMs, value).then(end) : end(value)), fail);
    if (delayMs > 0) sleepSync(delayMs);
    return end(result);
  } catch (error) {
    return fail(error);
  }
}
