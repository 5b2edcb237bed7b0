/**
 * Records how each file of this thread was opened. That can't wait until there is a fault: a log is opened once, at the
 * start, and Node.js can't ask for the flags of a descriptor.
 */
import fs from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { wrap } from "../wrap.ts";

export interface OpenFiles {
  /** The absolute path of a path, descriptor or FileHandle. Undefined if it is unknown. */
  pathOf(file: unknown): string | undefined;
  /** Whether each write to this descriptor includes a sync, because of O_SYNC or O_DSYNC. */
  syncsOnWrite(fd: unknown): boolean;
}

/** Starts to record. `onHandle` gets each FileHandle before the program does. */
export function trackOpenFiles(onHandle: (handle: FileHandle) => void): OpenFiles {
  const files = new Map<unknown, { readonly path: unknown; readonly flags: unknown }>();
  const opened = (fd: unknown, [path, flags]: readonly unknown[]): void => void files.set(fd, { path, flags });
  wrap(fs, "openSync", (open) => (...args) => {
    const fd = open(...args);
    opened(fd, args);
    return fd;
  });
  wrap(fs, "open", (open) => (...args) => {
    const callback = args.at(-1);
    if (typeof callback !== "function") return open(...args);
    return open(...args.slice(0, -1), (error: unknown, fd: unknown) => {
      if (!error) opened(fd, args);
      callback(error, fd);
    });
  });
  wrap(fs.promises, "open", (open) => async (...args) => {
    const handle = (await open(...args)) as FileHandle & NodeJS.EventEmitter;
    const { fd } = handle;
    opened(fd, args);
    handle.once("close", () => files.delete(fd));
    onHandle(handle);
    return handle;
  });
  for (const name of ["close", "closeSync"])
    wrap(fs, name, (close) => (...args) => {
      files.delete(args[0]);
      return close(...args);
    });
  return {
    pathOf(file) {
      const fd = typeof file === "object" && file !== null && "fd" in file ? file.fd : file;
      return typeof fd === "number" ? (linkOf(fd) ?? absolute(files.get(fd)?.path)) : absolute(file);
    },
    syncsOnWrite: (fd) => hasSyncFlag(files.get(fd)?.flags),
  };
}

/** As text, the flag is the letter s, as in "as" or "rs+". */
const hasSyncFlag = (flags: unknown): boolean =>
  typeof flags === "number"
    ? (flags & (fs.constants.O_SYNC | fs.constants.O_DSYNC)) !== 0
    : typeof flags === "string" && flags.includes("s");

function absolute(path: unknown): string | undefined {
  if (path instanceof URL) return fileURLToPath(path);
  return typeof path === "string" || path instanceof Uint8Array
    ? resolve(Buffer.from(path as string).toString())
    : undefined;
}

/** /proc also knows files that were renamed, or opened by another thread. macOS does not have it. */
function linkOf(fd: number): string | undefined {
  try {
    return fs.readlinkSync(`/proc/self/fd/${fd}`);
  } catch {
    return undefined;
  }
}
