/** Finds a system's backup agent, and asks it how far it is. */
import type { AgentStatus, StandbyStatus } from "@coracle/backup/archive";
import { isPodReady, nameOf, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { getFromPod } from "../connection/metrics.ts";
import { namespaceOf, type SystemDeployment } from "../deployment/deployment.ts";
import { CliError } from "../errors.ts";
import { agentName } from "../installations/labels.ts";
import { ignoring } from "../objects/objects.ts";
import { whyNotReady } from "../readiness/why-not-ready.ts";
import { type AgentSettings, asSeenHere, settingsIn } from "./settings.ts";

const HEALTH_PORT = 8080;

export interface Agent {
  readonly deployment: SystemDeployment;
  readonly settings: AgentSettings;
}

/** Undefined if no destination is set. The agent's pod may be down. */
export async function findAgent(deployment: SystemDeployment): Promise<Agent | undefined> {
  const { kube, system } = deployment;
  if (system.backupAgent === undefined) return undefined;
  const configMap = await kube
    .get(resources.configMaps, agentName(system), { namespace: namespaceOf(deployment) })
    .catch(ignoring("not-found"));
  return configMap && { deployment, settings: settingsIn(configMap) };
}

/** The user's PVC with the backups, which no command may delete. */
export const destinationClaimOf = async (deployment: SystemDeployment): Promise<string | undefined> =>
  (await findAgent(deployment))?.settings.claim;

/** Rejects with the reason if no pod is ready. */
export async function readyPodOf({ deployment }: Agent): Promise<Pod> {
  const name = agentName(deployment.system);
  const selection = { namespace: namespaceOf(deployment), labelSelector: `app=${name}` };
  const { items } = await deployment.kube.list(resources.pods, selection);
  const ready = items.find((pod) => isPodReady(pod) && !pod.metadata?.deletionTimestamp);
  if (ready) return ready;
  throw new CliError(items[0] ? `${nameOf(items[0])} ${whyNotReady(items[0])}` : `${name} has no pod`);
}

async function ask<T>(agent: Agent, path: string): Promise<T> {
  const answer = await getFromPod(agent.deployment.kube, await readyPodOf(agent), HEALTH_PORT, path);
  return JSON.parse(asSeenHere(agent.settings, JSON.stringify(answer))) as T;
}

export const askAgent = (agent: Agent): Promise<AgentStatus> => ask(agent, "/backups");

/** Undefined if it never was a standby, or no longer is one. */
export async function askStandby(agent: Agent): Promise<StandbyStatus | undefined> {
  if (!agent.settings.variables.STANDBY_URL) return undefined;
  const status = await ask<StandbyStatus>(agent, "/standby");
  return status.state === "ended" ? undefined : status;
}
