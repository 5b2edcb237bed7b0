/**
 * Finds a system's objects as they run, which may differ from its manifests: Helm may have installed it in another
 * namespace, and numbered StatefulSets such as mezo's validators come and go.
 */

import { nameOf, resources } from "@coracle/kube";
import { namespaceOf, objectsOf, planDeployment, type SystemDeployment } from "./deployment.ts";
import { CliError } from "./errors.ts";
import type { Manifest } from "./manifests.ts";
import { refuseMismatch, type ScopedClient } from "./namespaces/choose.ts";
import { isInstalledIn, isNumbered, statefulSetsIn } from "./namespaces/installed.ts";
import type { System } from "./systems.ts";

/**
 * For commands that act on a running system. If it does not run, returns the plan of its manifests. With
 * `isDestructive`, rejects if the system is in another namespace than the context names.
 */
export async function findDeployment(
  kube: ScopedClient,
  system: System,
  { isDestructive = false } = {},
): Promise<SystemDeployment> {
  const planned = await planDeployment(kube, system);
  // A user's own manifests are taken as they are, without a search.
  if (system.bin === undefined) return planned;
  const namespace = kube.flagNamespace ?? (await search(planned));
  if (isDestructive) refuseMismatch(kube, system, namespace);
  return withNumberedSets(
    namespace === namespaceOf(planned) ? planned : await planDeployment(kube, system, [], namespace),
  );
}

/** A system that is down still counts. Otherwise, a restore that was meant for it would hit its neighbour. */
async function search(planned: SystemDeployment): Promise<string> {
  const { kube, system } = planned;
  const expected = namespaceOf(planned);
  if (await isInstalledIn(kube, objectsOf(planned), expected)) return expected;
  const sets = await statefulSetsIn(kube, objectsOf(planned), "*");
  const found = [...new Set(sets.map(({ metadata }) => metadata?.namespace ?? ""))];
  if (found.length <= 1) return found[0] ?? expected;
  if (found.includes(kube.namespace)) return kube.namespace;
  throw new CliError(`${system.name} runs in several namespaces: ${found.join(", ")}. Choose one: --namespace NAME`);
}

async function withNumberedSets(planned: SystemDeployment): Promise<SystemDeployment> {
  const others = planned.items.filter(({ object }) => object.kind !== "StatefulSet" || !isNumbered(nameOf(object)));
  if (others.length === planned.items.length) return planned;
  const namespace = namespaceOf(planned);
  const found = await statefulSetsIn(planned.kube, objectsOf(planned), namespace);
  const numbered = found
    .filter((set) => isNumbered(nameOf(set)))
    .map((set) => ({
      object: { ...set, kind: "StatefulSet" } as Manifest,
      resource: resources.statefulSets,
      namespace,
    }));
  return found.length === 0 ? planned : { ...planned, items: [...others, ...numbered] };
}
