/** Turns calls of the file system into the records of `journal-records.ts`. Needs /proc. */
import fs, { type BigIntStats } from "node:fs";
import { basename, dirname } from "node:path";
import { type FolderEntry, idOf, type JournalRecord, nowUs, type RemovedFile, stampOf } from "./journal-records.ts";

// Taken before other faults wrap them: a full volume must not affect the journal.
const { closeSync, ftruncateSync, lstatSync, openSync, readFileSync, readSync, statSync, writeSync } = fs;
const { O_APPEND, O_CREAT, O_DSYNC, O_TRUNC, O_WRONLY } = fs.constants;

/** A call that destroys more than this is not undone: a disk may write anything early. */
const MAX_SAVED_BYTES = 16 << 20;
const STDERR = 2;

/** To be called when the call has ended, before the program hears of it. */
export type AfterCall = { (hasSucceeded: boolean): void; readonly isSync?: boolean } | undefined;

export class JournalWriter {
  readonly #fd: number;

  constructor(path: string) {
    this.#fd = openSync(path, O_WRONLY | O_APPEND);
    this.#append({ type: "attached" });
  }

  close(): void {
    closeSync(this.#fd);
  }

  /** A journal that lacks a sync would drop durable data. Without its first line, the cluster does not use it. */
  invalidate(): void {
    ftruncateSync(this.#fd, 0);
  }

  /** `position` is as Node.js takes it: anything but an offset means the descriptor's own. */
  write(fd: number, lengthBytes: number, position?: unknown): AfterCall {
    if (fd <= STDERR || !statsOf(pathOf(fd))?.isFile()) return undefined;
    const info = readFileSync(`/proc/self/fdinfo/${fd}`, "utf8");
    const flags = Number.parseInt(/^flags:\s*(\d+)/m.exec(info)?.[1] ?? "", 8);
    if (flags & O_APPEND) return this.#overwrite(pathOf(fd), 0, 0, flags);
    const offset = Number(Number(position ?? -1) >= 0 ? position : /^pos:\s*(\d+)/m.exec(info)?.[1]);
    return this.#overwrite(pathOf(fd), offset, lengthBytes, flags);
  }

  truncate(fd: number, sizeBytes: number): AfterCall {
    return this.#overwrite(pathOf(fd), sizeBytes, Number.POSITIVE_INFINITY, 0);
  }

  /** Opens a file, and writes `lengthBytes` to it in the same call. */
  open(path: string, flags: number, lengthBytes = 0): AfterCall {
    const atUs = nowUs();
    if (flags & O_CREAT && !statsOf(path, lstatSync)) return onSuccess(() => this.#created(path, flags, atUs));
    if (flags & O_TRUNC) return this.#overwrite(path, 0, Number.POSITIVE_INFINITY, flags);
    return lengthBytes > 0 ? this.#overwrite(path, 0, flags & O_APPEND ? 0 : lengthBytes, flags) : undefined;
  }

  /** A sync covers what came before its start, and only once it has returned. */
  sync(fd: number): AfterCall {
    const stats = statsOf(pathOf(fd));
    const atUs = nowUs();
    return stats && asSync(onSuccess(() => this.#append({ type: "sync", atUs, file: idOf(stats) })));
  }

  /** Makes `path` name the file at `source.path`, or nothing. */
  changeName(path: string, source?: { readonly path: string; readonly isMoved: boolean }): AfterCall {
    const atUs = nowUs();
    const [old, next] = [statsOf(path, lstatSync), source && statsOf(source.path, lstatSync)];
    // A rename between two names of one file does nothing.
    if (old && next && idOf(old) === idOf(next)) return undefined;
    const [entry, from] = [entryOf(path), source?.isMoved ? entryOf(source.path) : undefined];
    const removed = old && saveFile(path, old);
    if (!entry || (old && !removed) || (source && !next?.isFile())) return this.barrier();
    const added = next && { file: idOf(next), stamp: stampOf(next) };
    return onSuccess(() => this.#append({ type: "name", atUs, entry, added, from, removed }));
  }

  /** Programs often make a folder that exists, which changes nothing. */
  makeFolder(path: string): AfterCall {
    return statsOf(path) ? undefined : this.barrier();
  }

  removeTree(path: string): AfterCall {
    return statsOf(path, lstatSync) && this.changeName(path);
  }

  barrier(): AfterCall {
    return onSuccess(() => this.#append({ type: "barrier" }));
  }

  #created(path: string, flags: number, atUs: number): void {
    const [stats, entry] = [statsOf(path), entryOf(path)];
    if (!stats || !entry) return;
    const file = idOf(stats);
    this.#append({ type: "name", atUs, entry, added: { file, stamp: stampOf(stats) } });
    this.#append({ type: "write", atUs, file, sizeBytes: 0, offset: 0, bytes: "" });
    this.#written(path, file, flags);
  }

  #overwrite(path: string, offset: number, lengthBytes: number, flags: number): AfterCall {
    const atUs = nowUs();
    const stats = statsOf(path);
    if (!stats?.isFile()) return undefined;
    const [file, sizeBytes] = [idOf(stats), Number(stats.size)];
    const bytes = saveBytes(path, offset, Math.min(lengthBytes, sizeBytes - offset));
    this.#append({ type: "write", atUs, file, stamp: stampOf(stats), sizeBytes, offset, bytes: bytes ?? "" });
    if (bytes === undefined) this.#append({ type: "sync", atUs, file });
    const after: AfterCall = (hasSucceeded) => this.#written(path, file, hasSucceeded ? flags : 0);
    return flags & O_DSYNC ? asSync(after) : after;
  }

  /** O_SYNC includes O_DSYNC. Such a write counts as a sync of its file, so that undoing another can't overwrite it. */
  #written(path: string, file: string, flags: number): void {
    const stats = statsOf(path);
    this.#append({ type: "written", file, stamp: stats ? stampOf(stats) : "" });
    if (flags & O_DSYNC) this.#append({ type: "sync", atUs: nowUs(), file });
  }

  /** The line break comes first, since a killed process may have left half a line. */
  #append(record: JournalRecord): void {
    const line = Buffer.from(`\n${JSON.stringify(record)}`);
    if (writeSync(this.#fd, line) < line.length) this.invalidate();
  }
}

const asSync = (after: AfterCall): AfterCall => after && Object.assign(after, { isSync: true });

const onSuccess =
  (record: () => void): AfterCall =>
  (hasSucceeded) => {
    if (hasSucceeded) record();
  };

/** Also reaches a file that was renamed, or opened only for writing. */
const pathOf = (fd: number): string => `/proc/self/fd/${fd}`;

/** Undefined for a bad path or descriptor. The program's own call reports that. */
function statsOf(path: string, stat = statSync): BigIntStats | undefined {
  try {
    return stat(path, { bigint: true, throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}

function entryOf(path: string): FolderEntry | undefined {
  const folder = statsOf(dirname(path));
  return folder && { folder: idOf(folder), name: basename(path) };
}

function saveFile(path: string, stats: BigIntStats): RemovedFile | undefined {
  const bytes = stats.isFile() ? saveBytes(path, 0, Number(stats.size)) : undefined;
  if (bytes === undefined) return undefined;
  const permissions = { mode: Number(stats.mode), uid: Number(stats.uid), gid: Number(stats.gid) };
  return { file: idOf(stats), bytes, hasOtherNames: stats.nlink > 1, ...permissions };
}

/** In base64. Undefined if they are too many, or can't be read. */
function saveBytes(path: string, offset: number, lengthBytes: number): string | undefined {
  if (lengthBytes <= 0) return "";
  if (lengthBytes > MAX_SAVED_BYTES) return undefined;
  let fd: number | undefined;
  try {
    fd = openSync(path, "r");
    const bytes = Buffer.alloc(lengthBytes);
    return bytes.toString("base64", 0, readSync(fd, bytes, 0, lengthBytes, offset));
  } catch {
    return undefined;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
