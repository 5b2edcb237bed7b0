import { mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RecoveryContext } from "./source.ts";

const PREFIX = "coracle-backup-";

export interface ScratchOptions {
  /** Where temporary folders are made. Default: `os.tmpdir()`. */
  readonly scratch?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Gets lines of progress. */
  readonly log?: ((line: string) => void) | undefined;
}

/** A context with a new folder that only its owner can read. Disposing deletes the folder. */
export async function openScratch(options: ScratchOptions): Promise<RecoveryContext & AsyncDisposable> {
  const { scratch: parent = tmpdir(), signal = new AbortController().signal, log = () => undefined } = options;
  await mkdir(parent, { recursive: true, mode: 0o700 });
  const scratch = await mkdtemp(join(parent, PREFIX));
  return { scratch, signal, log, [Symbol.asyncDispose]: () => rm(scratch, { recursive: true, force: true }) };
}

/** Deletes all that `openScratch` has made in `parent`. Only for when no process can be using it. */
export async function sweepScratch(parent: string): Promise<void> {
  for (const name of await readdir(parent).catch(() => []))
    if (name.startsWith(PREFIX)) await rm(join(parent, name), { recursive: true, force: true });
}
