import { setTimeout as delay } from "node:timers/promises";
import type { SystemDeployment } from "../deployment/deployment.ts";
import { askAgent, findAgent } from "./agent.ts";

/** A working agent needs a second or two. One that fails must not hold up the command. */
const MAX_WAIT_MS = 10_000;
const POLL_MS = 200;

/** Gives the backup agent, if there is one, the time to archive what is written by now. Never rejects. */
export async function letArchiveCatchUp(deployment: SystemDeployment, log: (line: string) => void): Promise<void> {
  const agent = await findAgent(deployment).catch(() => undefined);
  if (!agent) return;
  log("waiting for the backup agent to archive the log");
  let targetMs: number | undefined;
  for (const deadline = performance.now() + MAX_WAIT_MS; performance.now() < deadline; await delay(POLL_MS)) {
    const status = await askAgent(agent).catch(() => undefined);
    targetMs ??= status?.nowMs;
    if (targetMs !== undefined && (status?.restorableAtMs ?? 0) >= targetMs) return;
  }
}
