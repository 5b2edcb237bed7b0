/** Waits until a new agent has shown that its settings work. */
import { setTimeout as delay } from "node:timers/promises";
import type { AgentStatus } from "@coracle/backup/archive";
import { CliError } from "../errors.ts";
import { agentName } from "../installations/labels.ts";
import { type WaitOptions, waitUntilServing } from "../readiness/wait.ts";
import { askAgent } from "./agent.ts";
import type { AgentPlan } from "./install.ts";
import { type BackupStatus, statusFrom } from "./status.ts";

const POLL_MS = 250;
/** A new pod's network and permissions may lag. A destination that fails for longer is set up wrongly. */
const DESTINATION_GRACE_MS = 15_000;

export async function waitForFirstBackup(plan: AgentPlan, options: WaitOptions): Promise<BackupStatus> {
  const { system } = plan.deployment;
  const deadline = performance.now() + options.timeoutMs;
  await waitUntilServing({ ...plan.own, system: { ...system, name: agentName(system) } }, async () => {}, options);
  let destinationOkAt = performance.now();
  let reported = "";
  for (;;) {
    const answer = await askAgent(plan).catch((error: Error) => `The agent can't be asked: ${error.message}.`);
    const status = typeof answer === "string" ? undefined : answer;
    if (status?.state === "ok") return statusFrom(status);
    const reason = status ? (status.lastError?.message ?? "The first backup is under way.") : String(answer);
    const now = performance.now();
    if (!isDestinationError(status?.lastError)) destinationOkAt = now;
    if (now > deadline || now - destinationOkAt > DESTINATION_GRACE_MS)
      throw new CliError(
        `${system.name} is up, but is not backed up yet. ${reason}\nThe agent keeps trying, and coracle status shows how it does.`,
      );
    if (reason !== reported) options.report(reason);
    reported = reason;
    await delay(POLL_MS);
  }
}

const isDestinationError = (error: AgentStatus["lastError"] | undefined): boolean =>
  error?.operation === "destination" || error?.code === "denied" || error?.code === "full";
