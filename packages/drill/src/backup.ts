/**
 * The interface that a system implements for `coracle backup` and `coracle restore`, and helpers for implementing it.
 * The system's package.json names the module (`coracle.backup`).
 */
import { randomUUID } from "node:crypto";
import { createWriteStream } from "node:fs";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { PassThrough, type Readable, type Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { finished } from "node:stream/promises";
import { renameDurably, syncPath } from "@coracle/base/files";
import { type KubeClient, resources } from "@coracle/kube";
import { waitUntilNone } from "./wait.ts";

export interface BackupContext {
  readonly kube: KubeClient;
  readonly namespace: string;
  /** Runs a command in a container and connects its standard streams. */
  pipe(
    pod: { readonly name: string; readonly container: string },
    command: readonly string[],
    streams: { readonly input?: Readable; readonly output: Writable },
  ): Promise<{
    readonly code: number;
    readonly stderr: string;
    /** @deprecated Use `stderr`. */
    readonly said: string;
  }>;
  log(line: string): void;
  /** @deprecated Use `log`. */
  say(line: string): void;
}

/** `--json` prints the whole object; without it, only `text` is printed. */
export interface BackupResult {
  readonly text: string;
}

export interface BackupModule {
  /** Creates the backup as a folder in `parent`; see `saveFolder`. */
  save(context: BackupContext, options: { readonly parent: string; readonly withKeys: boolean }): Promise<BackupResult>;
  /** `only` is the name of a pod, if only that one is to be restored. */
  restore(
    context: BackupContext,
    options: { readonly folder: string; readonly only: string | undefined },
  ): Promise<BackupResult>;
}

/**
 * Creates the folder of a backup, completely or not at all, even if the power fails. Only its owner can read it. `fill`
 * writes the files, and returns the `label` that ends the folder's name, such as `block-7`.
 */
export async function saveFolder<T extends { readonly label: string }>(
  parent: string,
  system: string,
  fill: (draft: string) => Promise<T>,
): Promise<Omit<T, "label"> & { readonly folder: string }> {
  const name = `${system}-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "")}`;
  const draft = join(parent, `.${name}-${randomUUID().slice(0, 8)}.new`);
  await mkdir(draft, { recursive: true, mode: 0o700 });
  try {
    const { label, ...facts } = await fill(draft);
    for (const file of [...(await readdir(draft)), "."]) await syncPath(join(draft, file));
    const folder = join(parent, `${name}-${label}`);
    await renameDurably(draft, folder);
    return { folder, ...facts };
  } catch (error) {
    await rm(draft, { recursive: true, force: true });
    throw error;
  }
}

/** Writes the output of a command in a container to a file. */
export async function copyOutput(
  context: BackupContext,
  pod: Parameters<BackupContext["pipe"]>[0],
  command: readonly string[],
  file: string,
): ReturnType<BackupContext["pipe"]> {
  context.log(`copying from ${pod.name}`);
  const output = createWriteStream(file, { mode: 0o600 });
  const [ended] = await Promise.all([
    context.pipe(pod, command, { output }).finally(() => output.end()),
    finished(output),
  ]);
  return ended;
}

/** Runs a command in a container, and resolves with what it has printed. */
export async function readOutput(
  context: BackupContext,
  pod: Parameters<BackupContext["pipe"]>[0],
  command: readonly string[],
  input?: Readable,
): Promise<{ readonly code: number; readonly stdout: string; readonly stderr: string }> {
  const output = new PassThrough();
  const printed = text(output);
  const { code, stderr } = await context.pipe(pod, command, { ...(input && { input }), output });
  output.end();
  return { code, stdout: await printed, stderr };
}

/** Waits until the first container of a pod runs. */
export const untilRunning = ({ kube, namespace }: BackupContext, name: string): Promise<void> =>
  until(`${name} to start`, async () => {
    const { status } = await kube.get(resources.pods, name, { namespace });
    return status?.containerStatuses?.[0]?.state?.running !== undefined;
  });

/** Waits for a step of a restore. Rejects with `not-settled` after five minutes. */
export const until = (what: string, condition: () => Promise<boolean>): Promise<void> =>
  waitUntilNone(async () => ((await condition()) ? undefined : what), { timeoutMs: 300_000, pollMs: 250 });
