/** Runs the command line of any of mojave's programs. */
import { type Command, CommanderError } from "commander";

/** Resolves with the exit code. Rejects with the error of the command. */
export async function runCommandLine(program: Command, argv: readonly string[]): Promise<number> {
  try {
    await program.parseAsync(argv, { from: "user" });
    return Number(process.exitCode ?? 0);
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    throw error;
  }
}
