/** What a restore tells the archive, and asks of it, about the running store's lineage. */
import type { BackupContext } from "@coracle/backup";
import { messageOf } from "@coracle/base";
import { nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { getCurrent, namespaceOf, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import { ignoring } from "../objects/objects.ts";
import { type Agent, askAgent, findAgent } from "./agent.ts";
import { isTooOld, runInAgent } from "./agent-command.ts";
import type { Selection } from "./archive.ts";

type Context = Pick<BackupContext, "pipe" | "log">;

const RECORD_TIMEOUT_MS = 90_000;
const CHECK_TIMEOUT_MS = 15_000;
/**
 * @format backups: A StatefulSet's annotation `coracle.dev/restored-from`
 * Notes a restore that no backup agent has recorded yet. The annotation is on the first StatefulSet, so that it is
 * deleted with the installation.
 * @since 0.3.0: the annotation, which older releases ignore.
 */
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
  { identities, ...restored }: Selection,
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
    if (noted)
      await warnIfFails(context, () => passOn(deployment, context, { ...restored, ...(identities && { identities }) }));
  }
}

async function passOn(deployment: SystemDeployment, context: Context, restored: Selection): Promise<void> {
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

async function tell(agent: Agent, context: Context, restored: Selection, ...flags: readonly string[]): Promise<void> {
  const { identities, ...moment } = restored;
  const run = (selection: Selection) =>
    runInAgent({ ...selection, agent, context, signal: AbortSignal.timeout(RECORD_TIMEOUT_MS) }, "restored", ...flags);
  // The key signs the restore's claim, and an agent of 0.4.0 takes none.
  await run(restored).catch((error: unknown) => (identities && isTooOld(error) ? run(moment) : Promise.reject(error)));
}

/** Sentences about a store whose place a restore of `store` would take. */
export async function claimsInTheWay(deployment: SystemDeployment, context: Context, store: string | undefined) {
  const agent = deployment.system.hasStandby ? await findAgent(deployment).catch(ignoring("forbidden")) : undefined;
  if (!agent) return [];
  const call = { ...(store !== undefined && { store }), agent, context, signal: AbortSignal.timeout(CHECK_TIMEOUT_MS) };
  return runInAgent<{ readonly warnings: readonly string[] }>(call, "restored", "--dry-run").then(
    ({ warnings }) => warnings,
    (error: unknown) =>
      isTooOld(error) ? [] : ["The agent can't say whether another store has taken this one's place."],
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
