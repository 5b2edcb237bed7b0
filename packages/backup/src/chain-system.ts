/** Scheduled backups for a chain. They are the folders of `coracle backup`, but their old blocks are shared ranges. */
import assert from "node:assert/strict";
import { createReadStream } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { Readable, Writable } from "node:stream";
import { messageOf } from "@coracle/base";
import type { Chunks } from "./destination/types.ts";
import { BackupError, isDiverged, MemberError } from "./errors.ts";
import { type Attempt, type CheckedFolder, type FolderBackups, factsOf, podBackupSystem } from "./folder-system.ts";
import { isLocalFailure } from "./local-failure.ts";
import type { BackupContext } from "./module.ts";
import { copyOutput } from "./pods/output.ts";
import type { ArchivedBlocks, BackupSystem, BaseFacts, ChainGap, ChainMember, ChainPart } from "./source.ts";

/** The chain's file in a new backup. */
export interface PartialChain extends ChainPart {
  /** Reading it counts as progress. */
  open(): Readable;
}

export interface ChainBackups extends Pick<FolderBackups, "name" | "hasPrivateKeys" | "identify"> {
  /** The name of the chain in a backup's folder. */
  readonly file: string;
  readonly container: string;
  /**
   * Prints that file. With `--after HEIGHT` it leaves out the blocks up to there, and with `--blocks REQUEST` it prints what
   * `serveBlocks` yields.
   */
  readonly command: readonly string[];
  /** The pods to copy from, best first. Rejects if there is none. */
  sources(context: BackupContext): Promise<readonly string[]>;
  /** Writes the backup's other files, once the chain is in the folder. */
  saveFiles(context: BackupContext, folder: string): Promise<void>;
  checkBlock: ChainMember["checkBlock"];
  /** As in `FolderBackups`. A new backup comes with `part`, and then reports which blocks its file leaves out. */
  check(
    folder: string,
    log: (line: string) => void,
    previous?: BaseFacts,
    part?: PartialChain,
  ): Promise<CheckedFolder & { readonly gap?: ChainGap | undefined }>;
  /** Makes the whole file from the one without these blocks, which it reads to its end. */
  join(partial: Chunks, blocks: ArchivedBlocks): Chunks;
}

/** A range, and a block of any size. */
const MAX_ANSWER_BYTES = 256 << 20;

export const chainBackupSystem = (backups: ChainBackups): BackupSystem =>
  podBackupSystem({
    ...backups,
    take: (attempt) => takeFromAny(backups, attempt),
    read: (history, name) =>
      history.blocks?.file === name ? backups.join(history.read(name), history.blocks) : history.read(name),
  });

export async function takeFromAny(backups: ChainBackups, attempt: Attempt) {
  const { context, tools, signal } = attempt;
  assert(tools, "only an archive takes a chain's scheduled backup");
  const failures: string[] = [];
  for (const name of await backups.sources(context)) {
    const member = new PodMember(backups, attempt, name);
    try {
      const facts = await tools.copyChain(member);
      return { folder: member.folder, facts };
    } catch (error) {
      if (!(error instanceof MemberError) || signal.aborted) throw error;
      failures.push(`The chain of ${name} could not be copied: ${error.message}`);
      context.log(failures.at(-1) as string);
    }
  }
  throw new BackupError("unavailable", ["No backup was made.", ...failures].join("\n"));
}

class PodMember implements ChainMember {
  readonly file: string;
  readonly checkBlock: ChainMember["checkBlock"];
  /** Has the last copy. */
  folder = "";
  readonly #backups: ChainBackups;
  readonly #attempt: Attempt;
  readonly #pod: { readonly name: string; readonly container: string };

  constructor(backups: ChainBackups, attempt: Attempt, name: string) {
    this.file = backups.file;
    this.checkBlock = backups.checkBlock;
    this.#backups = backups;
    this.#attempt = attempt;
    this.#pod = { name, container: backups.container };
  }

  async read(request: string): Promise<Buffer | undefined> {
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    const output = new Writable({
      write(chunk: Buffer, _encoding, done) {
        chunks.push(chunk);
        sizeBytes += chunk.length;
        done(sizeBytes > MAX_ANSWER_BYTES ? new MemberError("It sends more blocks than were asked for.") : undefined);
      },
    });
    const command = [...this.#backups.command, "--blocks", request];
    const ended = await blamingMember(this.#attempt.context.pipe(this.#pod, command, { output }));
    if (ended.code !== 0 && /unknown (option|flag)/i.test(ended.stderr)) return undefined;
    requireSuccess(ended);
    return Buffer.concat(chunks);
  }

  async copy(part: ChainPart): ReturnType<ChainMember["copy"]> {
    const { context, parent, previous, tools, confirm } = this.#attempt;
    this.folder = await mkdtemp(join(parent, "copy-"));
    const path = join(this.folder, this.file);
    const command = [...this.#backups.command, ...(part.after > 0 ? ["--after", String(part.after)] : [])];
    requireSuccess(await blamingMember(copyOutput(context, this.#pod, command, path)));
    await this.#backups.saveFiles(context, this.folder);
    const timeMs = Date.now();
    await confirm();
    async function* content(): Chunks {
      for await (const chunk of createReadStream(path)) {
        tools?.onProgress();
        yield chunk;
      }
    }
    const open = () => Readable.from(content(), { objectMode: false });
    const checked = await blamingMember(this.#backups.check(this.folder, context.log, previous, { ...part, open }));
    return { facts: factsOf(checked, timeMs), gap: checked.gap };
  }
}

const blamingMember = <T>(step: Promise<T>): Promise<T> =>
  step.catch((cause: unknown) => {
    throw isDiverged(cause) || isLocalFailure(cause) ? cause : new MemberError(messageOf(cause), { cause });
  });

function requireSuccess({ code, stderr }: { readonly code: number; readonly stderr: string }): void {
  if (code !== 0) throw new MemberError(stderr.trim() || `The command ended with code ${code}.`);
}
