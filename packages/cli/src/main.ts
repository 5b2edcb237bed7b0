/** The entry point of the `coracle` command: runs the command line, and turns errors into messages and exit codes. */
import { createProgram } from "./program.ts";

// Ignore that the reader may close the pipe early, as in `coracle logs kvstore | head`.
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (error.code !== "EPIPE") throw error;
  process.exit();
});

/**
 * For errors that the user can solve, only the message is printed. Any other error is a bug, so its stack trace is
 * printed too.
 */
try {
  await createProgram().parseAsync();
} catch (error) {
  const { name, message, stack, exitCode } = error as Error & { exitCode?: number };
  const isExpected = /^(Cli|Kube|Drill|Mezo|Mojave|Whitewater)Error$/.test(name);
  process.stderr.write(`${isExpected ? message : stack}\n`);
  process.exitCode = exitCode ?? 1;
}

// These commands run users' modules, whose libraries may keep connections open for ever.
if (["drill", "status"].includes(process.argv[2] ?? ""))
  process.stdout.write("", () => setTimeout(() => process.exit(), 200).unref());
