/**
 * `lmdb` on simulated files. The real library works on a real copy of the data file, and after each transaction that copy
 * becomes the simulated file's content. So the code that reads, sends and checks LMDB's pages sees real ones.
 */
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Database, RootDatabaseOptionsWithPath } from "lmdb";
import * as real from "lmdb";
import { removeAtExit } from "../../packages/backup/dist/remove-at-exit.js";
import type { File } from "../machine/files.ts";
import { current } from "../machine/machine.ts";
import { entryAt, fileCalls } from "./file-calls.ts";

/** What the threads of one process share. */
interface Environment {
  readonly file: File;
  readonly realFolder: string;
  readonly isDurable: boolean;
  users: number;
}

const PAGE_BYTES = 4096;
/** Where the two meta pages name the real machine's boot. */
const BOOT_IDS = [160, PAGE_BYTES + 160];
const inMemory = statSync("/dev/shm", { throwIfNoEntry: false }) ? "/dev/shm" : tmpdir();
const scratch = mkdtempSync(join(inMemory, "coracle-simulation-"));
removeAtExit(scratch);

/** By the lock file, as in lmdb. */
const environments = () => new Map<File, Environment>();

function fileAt(path: string): File {
  fileCalls.close(fileCalls.open(path, "a"));
  return entryAt(path) as File;
}

function environmentOf(file: File, isDurable: boolean): Environment {
  const realFolder = mkdtempSync(join(scratch, "data-"));
  writeFileSync(join(realFolder, "data.mdb"), file.read());
  return { file, realFolder, isDurable, users: 0 };
}

function save({ file, realFolder, isDurable }: Environment): void {
  const content = readFileSync(join(realFolder, "data.mdb"));
  for (const at of BOOT_IDS) content.fill(0, at, at + 8);
  if (isDurable) file.replace(content);
  else file.write(0, content);
}

function open(options: RootDatabaseOptionsWithPath & { path: string }) {
  const [own, known] = [current(), current().main.local(environments)];
  fileCalls.mkdir(options.path, { recursive: true });
  const lock = fileAt(join(options.path, "lock.mdb"));
  const environment = known.get(lock) ?? environmentOf(fileAt(join(options.path, "data.mdb")), !options.noSync);
  known.set(lock, environment);
  environment.users++;
  const unsynced = { noSync: true, overlappingSync: false, pageSize: PAGE_BYTES };
  const root = real.open({ ...options, ...unsynced, path: environment.realFolder });
  const [openTable, closeReal] = [root.openDB.bind(root), root.close.bind(root)];
  let depth = 0;
  const saving = (table: Database): Database => {
    const transact = table.transactionSync.bind(table);
    table.transactionSync = (change, flags) => {
      depth++;
      try {
        const result = transact(change, flags);
        if (depth === 1 && result !== real.ABORT) save(environment);
        return result;
      } finally {
        depth--;
      }
    };
    return table;
  };
  const close = async (): Promise<void> => {
    if (!own.closers.delete(close)) return;
    void closeReal();
    // It would keep the whole machine in memory.
    Reflect.get(real, "allDbs").clear();
    if (--environment.users > 0) return;
    known.delete(lock);
    rmSync(environment.realFolder, { recursive: true });
  };
  own.closers.add(close);
  return Object.assign(root, {
    close,
    openDB(...args: Parameters<typeof openTable>) {
      const table = saving(openTable(...args));
      save(environment);
      return table;
    },
  });
}

export const lmdb = { ABORT: real.ABORT, open };
