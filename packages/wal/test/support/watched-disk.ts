/**
 * Watches what is done to the files in a folder, and remembers what would survive a loss of power at this moment. Only
 * synced data counts: the bytes of a file by `sync`, `datasync` or a write through O_DSYNC; names in a folder by `sync`
 * of the folder. The files themselves are real.
 */
import type { FileHandle } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

// Do not import these modules, because tests mock them with the help of this file.
const { constants, readFileSync } = process.getBuiltinModule("node:fs");
const { mkdir, readFile, writeFile } = process.getBuiltinModule("node:fs/promises");

interface Inode {
  durable: Buffer;
}

export interface Image {
  /** Writes what is left of the folder into another folder. */
  restore(dir: string): Promise<void>;
}

/** Faults for the next writes, in order: an error, or a write that only takes half of the bytes. */
export type WriteFault = "half" | "ENOSPC" | "EIO";

export class WatchedDisk {
  dir = "";
  /** Called before and after everything that changes the disk. */
  onChange: () => void = () => {};
  faults: WriteFault[] = [];
  readonly #names = new Map<string, Inode>();
  #durableNames = new Map<string, Inode>();
  readonly #open = new Map<number, { readonly inode: Inode; readonly isDurable: boolean }>();

  /** Watches what happens in `dir` from now on. Everything that is already there counts as durable. */
  watch(dir: string): void {
    Object.assign(this, { dir, onChange: () => {}, faults: [] });
    this.#names.clear();
    this.#durableNames.clear();
  }

  /**
   * What would be left. Names are certainly on the disk once the folder was synced, but may get there earlier (`all`),
   * possibly without the file's bytes.
   */
  image(names: "synced" | "all" = "synced"): Image {
    const files = [...(names === "all" ? this.#names : this.#durableNames)].map(([name, { durable }]) => ({
      name,
      bytes: Buffer.from(durable),
    }));
    return {
      restore: async (dir) => {
        await mkdir(dir, { recursive: true });
        for (const { name, bytes } of files) await writeFile(join(dir, name), bytes);
      },
    };
  }

  /** Called after `open` of node:fs/promises. */
  async opened(handle: FileHandle, path: string, flags: string | number | undefined): Promise<FileHandle> {
    if (path === this.dir) return this.#folder(handle);
    if (dirname(path) !== this.dir) return handle;
    const isNew = flags === "w" || (typeof flags === "number" && (flags & constants.O_CREAT) !== 0);
    const known = this.#names.get(basename(path));
    const inode = known ?? { durable: isNew ? Buffer.alloc(0) : await readFile(path) };
    this.#names.set(basename(path), inode);
    if (!isNew && !known) this.#durableNames.set(basename(path), inode);
    const isDurable = typeof flags === "number" && (flags & constants.O_DSYNC) === constants.O_DSYNC;
    this.#open.set(handle.fd, { inode, isDurable });
    return this.#file(handle, path, inode);
  }

  #folder(handle: FileHandle): FileHandle {
    return wrap(handle, {
      sync: async () => {
        await handle.sync();
        this.#changed(() => {
          this.#durableNames = new Map(this.#names);
        });
      },
    });
  }

  #file(handle: FileHandle, path: string, inode: Inode): FileHandle {
    const synced = () =>
      this.#changed(() => {
        inode.durable = readFileSync(path);
      });
    return wrap(handle, {
      sync: async () => {
        await handle.sync();
        synced();
      },
      datasync: async () => {
        await handle.datasync();
        synced();
      },
    });
  }

  /** Called after a write to `fd`. */
  written(fd: number, bytes: Buffer, position: number): void {
    const file = this.#open.get(fd);
    if (!file?.isDurable) return;
    this.#changed(() => {
      const { inode } = file;
      const grown = Buffer.alloc(Math.max(inode.durable.length, position + bytes.length));
      inode.durable.copy(grown);
      bytes.copy(grown, position);
      inode.durable = grown;
    });
  }

  /** Called after `rm` of node:fs/promises. */
  removed(path: string): void {
    if (dirname(path) === this.dir) this.#changed(() => this.#names.delete(basename(path)));
  }

  /** Called after `rename` of node:fs/promises. */
  renamed(from: string, to: string): void {
    const inode = this.#names.get(basename(from));
    if (dirname(from) !== this.dir || !inode) return;
    this.#changed(() => {
      this.#names.delete(basename(from));
      this.#names.set(basename(to), inode);
    });
  }

  #changed(change: () => void): void {
    this.onChange();
    change();
    this.onChange();
  }
}

/** The instance that the mocked modules notify. */
export const disk = new WatchedDisk();

function wrap(handle: FileHandle, own: Partial<FileHandle>): FileHandle {
  return new Proxy(handle, {
    get(target, name) {
      if (Object.hasOwn(own, name)) return Reflect.get(own, name);
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}

type FsPromises = typeof import("node:fs/promises");
type Fs = typeof import("node:fs");

export const watchedPromises = (real: FsPromises): FsPromises => ({
  ...real,
  open: async (path, flags, mode) => disk.opened(await real.open(path, flags, mode), String(path), flags),
  rm: async (path, options) => {
    await real.rm(path, options);
    disk.removed(String(path));
  },
  rename: async (from, to) => {
    await real.rename(from, to);
    disk.renamed(String(from), String(to));
  },
});

export function watchedFs(real: Fs): Fs {
  const write = (fd: number, bytes: Buffer, from: number, length: number, position: number, done: Done) => {
    const fault = disk.faults.shift();
    if (fault === "ENOSPC" || fault === "EIO") {
      setImmediate(() => done(Object.assign(new RangeError(fault), { code: fault }), 0));
      return;
    }
    const count = fault === "half" ? Math.ceil(length / 2) : length;
    real.write(fd, bytes, from, count, position, (error, written) => {
      if (!error) disk.written(fd, bytes.subarray(from, from + written), position);
      done(error, written);
    });
  };
  const writev = (fd: number, parts: readonly Buffer[], position: number, done: Done) => {
    const bytes = Buffer.concat(parts);
    write(fd, bytes, 0, bytes.length, position, done);
  };
  return { ...real, write: write as Fs["write"], writev: writev as Fs["writev"] };
}

type Done = (error: NodeJS.ErrnoException | null, written: number) => void;
