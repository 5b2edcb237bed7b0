/** The entry point of the `coracle` command: runs the command line, and turns errors into messages and exit codes. */
import { closeSync } from "node:fs";
import { isatty } from "node:tty";
import { createProgram } from "./program.ts";

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // The reader may close the pipe early, as in `coracle logs kvstore | head`.
  if (error.code === "EPIPE") process.exit();
  // A closed terminal also sends SIGHUP, after which a command may still have to clean up.
  if (!process.stdout.isTTY) throw error;
});
// Progress that nobody reads is no reason to stop halfway.
process.stderr.on("error", () => {});

// Node.js 20 restores each terminal's settings at the end, and aborts if one has hung up. It skips closed descriptors.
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
  const { name, message, stack, exitCode } = error as Error & { exitCode?: number };
  const isExpected = /^(Cli|Kube|Drill|Backup|Blockchain|KvStore|Mezo|Mojave|Whitewater)Error$/.test(name);
  process.stderr.write(`${isExpected ? message : stack}\n`);
  process.exitCode = exitCode ?? 1;
}

// These commands run users' modules, whose libraries may keep connections open for ever.
if (["drill", "status"].includes(process.argv[2] ?? ""))
  process.stdout.write("", () => setTimeout(() => process.exit(), 200).unref());
