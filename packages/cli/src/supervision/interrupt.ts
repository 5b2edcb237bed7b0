import { fstatSync } from "node:fs";
import { STOP_SIGNALS } from "./messages.ts";

let catching = 0;

/** Until it is disposed of, signals and a closed stdout abort `signal`, and do not end the process. */
export function catchInterrupts(): { readonly signal: AbortSignal } & Disposable {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  // Only a write shows that a pipe is closed, and with `2>&1` the progress is written first.
  // After a stat of a pipe without `bigint`, Node.js imports without resolving symlinks, and so loads modules twice.
  const inodeOf = (fd: number) => fstatSync(fd, { bigint: true }).ino;
  const streams = inodeOf(1) === inodeOf(2) ? [process.stdout, process.stderr] : [process.stdout];
  // Not `once`: the library that restores the terminal's cursor ends the process if it finds no other listener.
  for (const signal of STOP_SIGNALS) process.on(signal, abort);
  for (const stream of streams) stream.on("error", abort);
  catching++;
  return {
    signal: controller.signal,
    [Symbol.dispose]() {
      catching--;
      for (const signal of STOP_SIGNALS) process.off(signal, abort);
      for (const stream of streams) stream.off("error", abort);
    },
  };
}

export const areInterruptsCaught = (): boolean => catching > 0;

export const INTERRUPTED_MESSAGE =
  "Interrupted; the fault under way was undone. Members that it has killed or emptied may need a minute to recover: see `coracle status`.";
