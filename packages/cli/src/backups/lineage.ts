/** What a restore tells the archive, and asks of it, about the running store's lineage. */
import type { BackupContext } from "@coracle/backup";
import { messageOf } from "@coracle/base";
import { nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { getCurrent, namespaceOf, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import { ignoring } from "../objects/objects.ts";
import { type Agent, askAgent, findAgent } from "./agent.ts";
import { runInAgent } from "./agent-command.ts";
import type { Selection } from "./archive.ts";

type Context = Pick<BackupContext, "pipe" | "log">;
type Restored = Omit<Selection, "identities">;

const RECORD_TIMEOUT_MS = 90_000;
/** On the first StatefulSet, so that it goes with the installation. */
const RESTORED_ANNOTATION = "coracle.dev/restored-from";

/** The store that the installation's agent archives to. Undefined if there is no agent, or it can't say. */
export async function runningStoreOf(deployment: SystemDeployment): Promise<string | undefined> {
  const agent = await findAgent(deployment).catch(() => undefined);
  return (agent && (await askAgent(agent).catch(() => undefined))?.store) ?? undefined;
}

/**
 * Runs a restore, and records what the store now descends from, so that its agent does not take a restored chain for old
 * disks. That also happens if the restore fails after `onReplaced`. `restored` has neither store nor time for a backup
 * outside an archive. A failure to record is only logged, since the data is restored.
 */
export async function withLineage<T>(
  deployment: SystemDeployment,
  context: BackupContext,
  restored: Restored,
  restore: (context: BackupContext) => Promise<T>,
): Promise<T> {
  let noted: Promise<void> | undefined;
  // The note outlives this command, and members that don't answer yet. Also, backups may be turned on only later.
  const onReplaced = (): Promise<void> => {
    const note = JSON.stringify({ ...restored, at: new Date().toISOString() });
    noted ??= warnIfFails(context, async () => {
      if (restored.shard === undefined) await annotate(deployment, note).catch(ignoring("forbidden"));
    });
    return noted;
  };
  try {
    const result = await restore({ ...context, onReplaced });
    await onReplaced();
    return result;
  } finally {
    if (noted) await warnIfFails(context, () => passOn(deployment, context, restored));
  }
}

async function passOn(deployment: SystemDeployment, context: Context, restored: Restored): Promise<void> {
  const agent = await findAgent(deployment).catch(ignoring("forbidden"));
  if (agent) await tell(agent, context, restored);
  const isNeededLater = !agent && restored.store !== undefined;
  if (!isNeededLater && restored.shard === undefined) await annotate(deployment, null).catch(ignoring("forbidden"));
}

/** Tells the agent of a restore that was made before it was installed, or that it could not record then. Never rejects. */
export async function recordEarlierRestore(
  agent: Agent,
  connect: () => Promise<Context>,
  log: Context["log"],
): Promise<void> {
  await warnIfFails({ log }, async () => {
    const note = (await firstStatefulSet(agent.deployment))?.metadata?.annotations?.[RESTORED_ANNOTATION];
    if (!note) return;
    const { store, toTimeMs, at } = JSON.parse(note);
    await tell(agent, await connect(), { store, toTimeMs }, "--at", at);
    await annotate(agent.deployment, null);
  });
}

async function tell(agent: Agent, context: Context, restored: Restored, ...flags: readonly string[]): Promise<void> {
  await runInAgent(
    { ...restored, agent, context, signal: AbortSignal.timeout(RECORD_TIMEOUT_MS) },
    "restored",
    ...flags,
  );
}

async function firstStatefulSet(deployment: SystemDeployment): Promise<StatefulSet | undefined> {
  const [item] = ofKind(deployment, "StatefulSet");
  return item && getCurrent<StatefulSet>(deployment, item).catch(ignoring("not-found"));
}

async function annotate(deployment: SystemDeployment, note: string | null): Promise<void> {
  const set = await firstStatefulSet(deployment);
  if (!set || (set.metadata?.annotations?.[RESTORED_ANNOTATION] ?? null) === note) return;
  const patch = { metadata: { annotations: { [RESTORED_ANNOTATION]: note } } };
  await deployment.kube.patch(resources.statefulSets, nameOf(set), patch, { namespace: namespaceOf(deployment) });
}

const warnIfFails = ({ log }: Pick<Context, "log">, work: () => Promise<void>): Promise<void> =>
  work().catch((error: unknown) =>
    log(`the archive could not record the restore, so a later one may ask for --store: ${messageOf(error)}`),
  );
