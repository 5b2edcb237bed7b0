/** `-daemon` and `-daemonwait`. Node.js can't fork, so the program starts itself once more, apart from the terminal. */
import { fork } from "node:child_process";
import { BlockchainError } from "../errors.ts";

/** This environment variable tells the child that its parent waits to hear whether it started. */
const REPORT_VARIABLE = "BITCOIND_REPORTS_START";

interface Report {
  readonly error?: string;
}

/** Resolves once the node serves in the background. Rejects with the reason why it does not. */
export function startInBackground(argv: readonly string[], printsToConsole = false): Promise<void> {
  const output = printsToConsole ? "inherit" : "ignore";
  const child = fork(process.argv[1] as string, [...argv, "-nodaemon", "-nodaemonwait"], {
    detached: true,
    stdio: ["ignore", output, output, "ipc"],
    env: { ...process.env, [REPORT_VARIABLE]: "1" },
  });
  return new Promise((resolve, reject) => {
    const fail = (message: string): void => reject(new BlockchainError("config", message));
    child.once("error", reject);
    child.once("disconnect", () => fail("the node ended while it started: see debug.log"));
    child.once("message", ({ error }: Report) => {
      if (error === undefined) resolve();
      else fail(error);
      if (child.connected) child.disconnect();
      child.unref();
    });
  });
}

/** Does nothing unless `startInBackground` has started this process. */
export function reportStart(report: Report): Promise<void> {
  const isAwaited = process.env[REPORT_VARIABLE] !== undefined;
  delete process.env[REPORT_VARIABLE];
  return new Promise((resolve) => (isAwaited && process.send ? process.send(report, () => resolve()) : resolve()));
}
