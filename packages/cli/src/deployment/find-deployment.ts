/** Finds the installation that a command means, and its objects as they run, which may differ from the manifests. */

import { CliError } from "../errors.ts";
import { candidatesAmong, choiceError } from "../installations/choose.ts";
import { type FoundInstallation, listInstallations } from "../installations/list.ts";
import { renameManifest } from "../installations/rename.ts";
import { isDeliberate, refuseMismatch, type ScopedClient } from "../namespaces/choose.ts";
import { namespaceOf, objectsOf, planDeployment, type SystemDeployment } from "./deployment.ts";
import { namedSystem, namingOf } from "./named-system.ts";
import { secretMountsOf, withLabelledObjects, withNumberedSets } from "./running-objects.ts";
import type { System } from "./systems.ts";

interface FindOptions {
  /** Rejects if the system is in another namespace than the context names. */
  readonly isDestructive?: boolean;
  /** By default, one that is down counts too. Otherwise, a restore that was meant for it would hit its neighbour. */
  readonly prefersUp?: boolean;
}

/** For commands that act on a running system. If it does not run, returns the plan of its manifests. */
export async function findDeployment(
  kube: ScopedClient,
  system: System,
  { isDestructive = false, prefersUp = false }: FindOptions = {},
): Promise<SystemDeployment> {
  const planned = await planDeployment(kube, system);
  // A user's own manifests are taken as they are, without a search.
  if (system.bin === undefined) return planned;
  const found = await search(planned);
  const up = found.filter(({ isUp }) => isUp);
  const chosen = await choose(planned, prefersUp && matching(planned, up).length > 0 ? up : found);
  if (isDestructive) refuseMismatch(kube, system, chosen.namespace);
  return openInstallation(planned, chosen, found);
}

/**
 * For `up` and `down`, which never fall back to another namespace or to the only installation: run twice, `down` would
 * find the neighbour. For the same reason, `needsOwnName` refuses the name of a Helm release, which may have several.
 */
export async function findExactly(planned: SystemDeployment, { needsOwnName = false } = {}): Promise<SystemDeployment> {
  const { kube, system } = planned;
  if (system.bin === undefined) return planned;
  const found = await nearby(planned);
  const release = kube.flagRelease;
  const isIndirect = matching(planned, found).some(({ name }) => name !== (release ?? system.name));
  if (isIndirect && (release === undefined || needsOwnName))
    throw choiceError(
      `This command needs the installation's own name; that of the plain manifests is ${system.name}.`,
      found,
    );
  return openInstallation(planned, await choose(planned, found), found, { keepsPlanned: true });
}

/** The installations that are up and that the user's flags allow, in any namespace. */
export async function findAllDeployments(kube: ScopedClient, system: System): Promise<SystemDeployment[]> {
  const planned = await planDeployment(kube, system);
  const release = kube.flagRelease;
  if (system.bin === undefined) return release === undefined ? [planned] : [];
  const isScoped = kube.flagNamespace !== undefined || isDeliberate(kube.contextNamespace);
  const anywhere = isScoped ? [] : await installationsIn(planned, "*");
  const found = anywhere.length > 0 ? anywhere : await search(planned);
  const wanted = found.filter(
    ({ isUp, name, helmRelease }) => isUp && [undefined, name, helmRelease].includes(release),
  );
  return Promise.all(wanted.map((each) => openInstallation(planned, each, found)));
}

/** `planned` has the names of the manifests. */
export const installationsIn = (planned: SystemDeployment, namespace: string): Promise<FoundInstallation[]> =>
  listInstallations(planned.kube, planned.system.name, objectsOf(planned), namespace);

const matching = ({ kube, system }: SystemDeployment, found: readonly FoundInstallation[]) =>
  candidatesAmong(found, system.name, kube.flagRelease);

/** Those in the namespace of the flag, else of the context, else of the manifests. */
async function nearby(planned: SystemDeployment): Promise<readonly FoundInstallation[]> {
  const { flagNamespace, contextNamespace } = planned.kube;
  if (flagNamespace === undefined && isDeliberate(contextNamespace)) {
    const found = await installationsIn(planned, contextNamespace);
    if (matching(planned, found).length > 0) return found;
  }
  return installationsIn(planned, namespaceOf(planned));
}

/** All installations in the one namespace that is meant. */
async function search(planned: SystemDeployment): Promise<readonly FoundInstallation[]> {
  const { kube, system } = planned;
  const near = await nearby(planned);
  if (kube.flagNamespace !== undefined || matching(planned, near).length > 0) return near;
  const all = await installationsIn(planned, "*");
  const up = all.filter(({ isUp }) => isUp);
  const namespaces = [...new Set(matching(planned, up).map(({ namespace }) => namespace))];
  if (namespaces.length > 1 && !namespaces.includes(kube.namespace))
    throw new CliError(
      `${system.name} runs in several namespaces: ${namespaces.join(", ")}. Choose one: --namespace NAME`,
    );
  return all.filter(({ namespace }) => namespace === (namespaces.length > 1 ? kube.namespace : namespaces[0]));
}

async function choose(planned: SystemDeployment, found: readonly FoundInstallation[]): Promise<FoundInstallation> {
  const { name } = planned.system;
  const { flagRelease: release = name } = planned.kube;
  const candidates = matching(planned, found);
  if (candidates.length > 1) throw choiceError(`${name} has several installations.`, candidates);
  if (candidates[0]) return candidates[0];
  const namespace = namespaceOf(planned);
  if (release === name) return { name, namespace };
  const known = found.length > 0 ? found : await installationsIn(planned, "*");
  throw choiceError(`Found no installation ${release} of ${name} in namespace ${namespace}.`, known);
}

/** `planned` has the names of the manifests. `all` has at least the installations in the namespace of `chosen`. */
export async function openInstallation(
  planned: SystemDeployment,
  chosen: FoundInstallation,
  all: readonly FoundInstallation[],
  { keepsPlanned = false } = {},
): Promise<SystemDeployment> {
  const { name, namespace, isUp, isLabelled = false } = chosen;
  const plain =
    namespace === namespaceOf(planned) ? planned : await planDeployment(planned.kube, planned.system, [], namespace);
  const system = namedSystem(plain.system, name);
  const items = plain.items.map((item) => ({ ...item, object: renameManifest(namingOf(system), item.object) }));
  const neighbours = all.filter((each) => each.namespace === namespace && each.name !== name);
  const named = { ...plain, system, items, installation: name, isLabelled, neighbours };
  const running = isUp
    ? await (isLabelled ? withLabelledObjects(named) : withNumberedSets(named, keepsPlanned))
    : named;
  return { ...running, secretMounts: secretMountsOf(plain, running) };
}
