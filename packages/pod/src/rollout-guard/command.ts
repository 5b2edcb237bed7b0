/** `SYSTEM rollout-guard`: the guard's pod, and the hook that checks a change before Helm or Argo CD applies it. */

import { hostname } from "node:os";
import { connectKube } from "@coracle/kube";
import { checkReplicas, RolloutGuard } from "@coracle/rollout-guard";
import { describeConfig } from "../config/describe.ts";
import { loadConfig } from "../config/load.ts";
import { runPod } from "../lifecycle/run-pod.ts";
import { createLogger } from "../logging/logger.ts";
import { pairsIn, SETTINGS } from "./settings.ts";

/** The hook's Job tries again after any other failure. */
const REFUSED = 4;
const AFTER_REFUSAL =
  "Nothing was changed. Helm leaves a refused rollback pending, which blocks upgrades: roll back to the revision that `helm history` shows as deployed.";

/** Resolves with the exit code, or with 0 once the guard runs. */
export async function runRolloutGuard(argv: readonly string[]): Promise<number> {
  if (argv.includes("--help") || argv.includes("-h")) {
    process.stdout.write(`Holds rollouts while a member is down.\n\nOptions:\n${describeConfig(SETTINGS)}\n`);
    return 0;
  }
  const settings = loadConfig(SETTINGS, { argv });
  const options = { ...settings, name: process.env.HOSTNAME || hostname(), volumeSizes: pairsIn(settings.volumeSizes) };
  const kube = await connectKube({ userAgent: "rollout-guard" });
  if (settings.checkReplicas) {
    const wanted = new Map(pairsIn(settings.checkReplicas).map(([name, count]) => [name, Number(count)]));
    const problems = await checkReplicas(kube, options, wanted).finally(() => kube.close());
    const lines =
      problems.length > 0 ? [...problems, AFTER_REFUSAL] : ["This removes no running member that the others need."];
    process.stdout.write(`${lines.join("\n")}\n`);
    return problems.length > 0 ? REFUSED : 0;
  }
  const logger = createLogger();
  const guard = new RolloutGuard(kube, options, logger);
  let running: Promise<void> | undefined;
  const run = (signal: AbortSignal) => (running ??= guard.run(signal));
  // A guard without its rights fails at once, so that its predecessor stays.
  await runPod({
    logger,
    drainMs: 0,
    phases: [{ name: "guard", start: (pod) => pod.supervise("guard", run), stop: () => running }],
  });
  return 0;
}
