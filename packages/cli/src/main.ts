/** The entry point of the `coracle` command: runs the command line, and turns errors into messages and exit codes. */

import { closeSync } from "node:fs";
import { isatty } from "node:tty";
import { exitCodeOf } from "@coracle/base/exit-codes";
import { writeErr } from "@coracle/base/terminal";
import { CommanderError } from "commander";
import { INTERRUPTED } from "./errors.ts";
import { createProgram } from "./program.ts";
import { areInterruptsCaught } from "./supervision/interrupt.ts";
import { endCommand, exitNow, isSupervised, mayLinger, moduleFailure } from "./supervision/supervised.ts";

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (areInterruptsCaught()) return;
  // The reader may close the pipe early, as in `coracle logs kvstore | head`.
  if (error.code === "EPIPE") exitNow();
  // A closed terminal also sends SIGHUP, after which a command may still have to clean up.
  if (!process.stdout.isTTY) throw error;
});
// Progress that nobody reads is no reason to stop halfway.
process.stderr.on("error", () => {});

// Node.js restores each terminal's settings at the end, and may abort if one has hung up. It skips closed descriptors.
const terminals = [0, 1, 2].filter(isatty);
process.on("exit", () => {
  for (const fd of terminals) if (!isatty(fd)) closeSync(fd);
});

/**
 * For errors that the user can solve, only the message is printed. Any other error is a bug, so its stack trace is
 * printed too.
 */
try {
  await createProgram().parseAsync();
} catch (error) {
  const { name, message, stack } = error as Error;
  const exitCode = exitCodeOf(error);
  const isExpected = /^(Cli|Kube|Drill|Backup|Blockchain|KvStore|Mezo|Mojave|Whitewater)Error$/.test(name);
  // The supervisor reports these, once it has seen that no fault is left.
  const isReported = moduleFailure() !== undefined || (isSupervised && exitCode === INTERRUPTED);
  if (!isReported && !(error instanceof CommanderError)) writeErr(`${isExpected ? message : stack}\n`);
  process.exitCode = exitCode;
}

if (mayLinger()) await endCommand();
