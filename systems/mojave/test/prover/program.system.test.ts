import { expect, it } from "vitest";
import { runProverProgram } from "../../src/cli/prover.ts";
// The program loads this module only when it needs it. Load it now, so that the test's time limit does not include
// that.
import "../../src/prover/run.ts";

it("mojave-prover parses the options that follow `init`", async () => {
  const options = ["--no-daemon", "--log.level", "error", "--prover.private_key", "11"];
  await expect(runProverProgram(["init", ...options])).rejects.toThrow("The private key is not valid");
});
