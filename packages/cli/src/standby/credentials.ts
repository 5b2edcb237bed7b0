/** A standby may run on credentials that only read. Its promotion, and its backups afterwards, must write. */
import { type BackupContext, waitFor } from "@coracle/backup";
import { nameOf, resources } from "@coracle/kube";
import { type Agent, askAgent, askStandby, readyPodOf } from "../backups/agent.ts";
import { inBase64 } from "../backups/install.ts";
import { namespaceOf } from "../deployment/deployment.ts";
import { usageError } from "../errors.ts";
import { agentName } from "../installations/labels.ts";

type Credentials = Readonly<Record<string, string>>;

export function credentialsOfShell(env: NodeJS.ProcessEnv): Credentials {
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN } = env;
  if (AWS_SESSION_TOKEN)
    throw usageError(
      "AWS_SESSION_TOKEN is set: these credentials expire, and backups would stop then. Nothing was changed.",
    );
  if (AWS_ACCESS_KEY_ID && AWS_SECRET_ACCESS_KEY) return { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY };
  throw usageError("--take-credentials needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Nothing was changed.");
}

/** Writes them into the Secret that the agent reads, and replaces its pod, which reads that only at its start. */
export async function giveCredentials(
  agent: Agent,
  credentials: Credentials,
  context: Pick<BackupContext, "log" | "timeoutMs">,
): Promise<void> {
  const { kube, system } = agent.deployment;
  const namespace = namespaceOf(agent.deployment);
  const pod = await readyPodOf(agent);
  const sources = pod.spec?.containers.find(({ name }) => name === "agent")?.envFrom ?? [];
  const name = sources.findLast(({ secretRef }) => secretRef)?.secretRef?.name ?? agentName(system);
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name }, data: inBase64(credentials) };
  context.log(`secret/${name}`);
  await kube.patch(resources.secrets, name, secret, {
    namespace,
    type: "apply",
    fieldManager: "coracle-promote",
    force: true,
  });
  await kube.delete(resources.pods, nameOf(pod), { namespace });
  const answers = async () => (await askStandby(agent)) ?? (await askAgent(agent));
  await waitFor(context, "the agent's new pod", () => answers().then(Boolean, () => false));
}
