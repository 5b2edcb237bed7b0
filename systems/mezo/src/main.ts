/** The `mezod` command. */
import { runProgram } from "@coracle/pod/program";

/** Exit codes: 0 success, 1 refused or not found, 2 wrong usage or settings, 3 no answer. */
const EXIT_CODES = { unreachable: 3, usage: 2, config: 2 };

const SERVERS = ["start", "ethereum-sidecar"];

/** Runs the command line and sets the process's exit code. Never rejects. */
export async function main(argv: readonly string[] = process.argv.slice(2)): Promise<void> {
  await runProgram({
    name: "mezod",
    exitCodes: EXIT_CODES,
    isServer: SERVERS.some((name) => argv.includes(name)) || (argv[0] === "backups" && argv[1] === "agent"),
    run: async () => (await import("./cli/program.ts")).runProgram(argv),
  });
}
