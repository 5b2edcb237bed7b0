import { createWriteStream } from "node:fs";
import { PassThrough, type Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { finished } from "node:stream/promises";
import type { BackupContext } from "../module.ts";
import { type PodReport, readReport } from "./lines.ts";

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

/** Runs a command in a container, logs its progress, and resolves with its result. `input` is closed in the end. */
export async function runWithProgress<Result>(
  context: BackupContext,
  pod: Parameters<BackupContext["pipe"]>[0],
  command: readonly string[],
  input: Readable,
): Promise<PodReport<Result> & { readonly code: number; readonly stderr: string }> {
  const output = new PassThrough();
  try {
    const piping = context.pipe(pod, command, { input, output }).finally(() => output.end());
    const [{ code, stderr }, report] = await Promise.all([piping, readReport<Result>(output, context.log)]);
    return { code, stderr, ...report };
  } finally {
    input.on("error", () => {}).destroy();
  }
}
