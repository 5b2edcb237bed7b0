/** What a restore tells the archive, and asks of it, about the running store's lineage. */
import type { BackupContext } from "@coracle/backup";
import { messageOf } from "@coracle/base";
import type { SystemDeployment } from "../deployment.ts";
import { askAgent, findAgent } from "./agent.ts";
import { runInAgent } from "./agent-command.ts";
import type { Selection } from "./archive.ts";

const RECORD_TIMEOUT_MS = 90_000;

/** The store that the installation's agent archives to. Undefined if there is no agent, or it can't say. */
export async function runningStoreOf(deployment: SystemDeployment): Promise<string | undefined> {
  const agent = await findAgent(deployment).catch(() => undefined);
  return (agent && (await askAgent(agent).catch(() => undefined))?.store) ?? undefined;
}

/**
 * Records what the store now descends from, so that its agent does not take a restored chain for old disks. `restored`
 * has neither store nor time for a backup outside an archive. Never rejects, since the data is restored.
 */
export async function recordRestore(
  deployment: SystemDeployment,
  context: Pick<BackupContext, "pipe" | "log">,
  restored: Omit<Selection, "identities">,
): Promise<void> {
  const agent = await findAgent(deployment).catch(() => undefined);
  if (!agent) return;
  await runInAgent({ ...restored, agent, context, signal: AbortSignal.timeout(RECORD_TIMEOUT_MS) }, "restored").catch(
    (error: unknown) =>
      context.log(`the archive could not record the restore, so a later one may ask for --store: ${messageOf(error)}`),
  );
}
