/** What commands say that need a store which serves, or a system that has a standby. */
import { withRemedies } from "@coracle/base";
import { quoted } from "@coracle/base/quote";
import { askStandby, findAgent } from "../backups/agent.ts";
import { connect } from "../connection/connect.ts";
import { namespaceOf, refOf, type SystemDeployment } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import { findSystem, systemNames } from "../deployment/systems.ts";
import { type CliError, usageError } from "../errors.ts";
import { type ClusterRef, coracleCommand, targetFlags } from "../hints.ts";
import { titleOf } from "../installations/labels.ts";

export const noStandby = (name: string): CliError =>
  usageError(`${name} has no standby; kvstore and whitewater have. Nothing was changed.`);

export const placeOf = (deployment: SystemDeployment): string =>
  `${titleOf(deployment.system)} in namespace ${namespaceOf(deployment)}`;

export const commandFor = (clusterRef: ClusterRef, deployment: SystemDeployment, verb: string): string =>
  `${coracleCommand(clusterRef.home)} ${verb} ${deployment.system.name}${targetFlags(refOf(clusterRef, deployment))}`;

/** `reason` follows "which". If the agent does not answer, the members themselves refuse. */
export async function refuseStandby(
  clusterRef: ClusterRef,
  deployment: SystemDeployment,
  reason: string,
): Promise<void> {
  const agent = deployment.system.hasStandby ? await findAgent(deployment).catch(() => undefined) : undefined;
  if (!agent || !(await askStandby(agent).catch(() => undefined))) return;
  throw usageError(
    `${placeOf(deployment)} is a standby, which ${reason}. Nothing was changed. To make it serve: ${commandFor(clusterRef, deployment, "promote")}`,
  );
}

/** The members of both stores begin their refusal so. On its way through the agent's pod, it keeps only its text. */
const CLOSED_REFUSAL = "this store is closed: ";

/** A closed store takes no restore. If that is the error, adds how to open it. Only the user can keep its clients away. */
export function withOpeningAdvice(error: Error, promote: string, backupKey: string | undefined): Error {
  if (!error.message.includes(CLOSED_REFUSAL)) return error;
  const command = `${promote} --close-other-store${backupKey === undefined ? "" : ` --backup-key ${quoted(backupKey)}`}`;
  error.message += `\nA closed store takes no restore. Keep clients away, since it has older data. Then open it, which closes the other store, and restore again:\n  ${command}`;
  return withRemedies(error, { action: "run-first", commands: [command] });
}

/** Leaves all other problems to the drill, which records them. */
export async function refuseDrill(clusterRef: ClusterRef, name: string): Promise<void> {
  const system = (await systemNames()).includes(name) ? await findSystem(name) : undefined;
  if (!system?.hasStandby) return;
  using kube = await connect(clusterRef).catch(() => undefined);
  const deployment = kube && (await findDeployment(kube, system).catch(() => undefined));
  if (deployment) await refuseStandby(clusterRef, deployment, "serves no client that a drill could check");
}
