/**
 * Finds a system's objects as they run, which may differ from its manifests: Helm may have installed it in another
 * namespace, and numbered StatefulSets such as mezo's validators come and go.
 */

import { type KubeClient, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import { type DeployedObject, ofKind, planDeployment, type SystemDeployment } from "./deployment.ts";
import { CliError } from "./errors.ts";
import type { Manifest } from "./manifests.ts";
import { ignoring } from "./objects.ts";
import type { System } from "./systems.ts";

/** For commands that act on a running system. If it does not run, returns the plan of its manifests. */
export async function findDeployment(kube: KubeClient, system: System): Promise<SystemDeployment> {
  const planned = await planDeployment(kube, system);
  const [first] = ofKind(planned, "StatefulSet");
  // A user's own manifests are taken as they are, without a search.
  if (!first || system.bin === undefined) return planned;
  const search = async (namespace: string) =>
    (await statefulSetsIn(kube, namespace)).filter((set) => planned.items.some((item) => isInstanceOf(item, set)));
  const inOwnNamespace = await search(first.namespace);
  return withFoundStatefulSets(planned, inOwnNamespace.length > 0 ? inOwnNamespace : await search("*"));
}

/** None if the user may not list them. */
async function statefulSetsIn(kube: KubeClient, namespace: string): Promise<readonly StatefulSet[]> {
  return (await kube.list(resources.statefulSets, { namespace }).catch(ignoring("forbidden")))?.items ?? [];
}

const NUMBER = /-\d+$/;
const namePatternOf = (name = ""): string => name.replace(NUMBER, "-N");
const appOf = ({ spec }: StatefulSet): string | undefined => spec?.selector.matchLabels?.app;

const isInstanceOf = ({ object }: DeployedObject, set: StatefulSet): boolean =>
  object.kind === "StatefulSet" &&
  namePatternOf(object.metadata.name) === namePatternOf(set.metadata?.name) &&
  appOf(object as StatefulSet) === appOf(set);

function withFoundStatefulSets(planned: SystemDeployment, found: readonly StatefulSet[]): SystemDeployment {
  const namespace = chooseNamespace(planned, [...new Set(found.map(({ metadata }) => metadata?.namespace ?? ""))]);
  if (namespace === undefined) return planned;
  const isNumbered = ({ object }: DeployedObject) => object.kind === "StatefulSet" && NUMBER.test(object.metadata.name);
  const numbered = found
    .filter(({ metadata }) => metadata?.namespace === namespace && NUMBER.test(metadata.name ?? ""))
    .map((set) => ({
      object: { ...set, kind: "StatefulSet" } as Manifest,
      resource: resources.statefulSets,
      namespace,
    }));
  const others = planned.items.filter((item) => !isNumbered(item));
  const items = [...others.map((item) => ({ ...item, namespace: item.namespace && namespace })), ...numbered];
  return { ...planned, items, namespaces: [namespace] };
}

function chooseNamespace({ kube, system }: SystemDeployment, found: readonly string[]): string | undefined {
  if (found.length <= 1) return found[0];
  if (found.includes(kube.namespace)) return kube.namespace;
  throw new CliError(
    `${system.name} runs in several namespaces: ${found.join(", ")}. Choose one: kubectl config set-context CONTEXT --namespace NAME`,
  );
}
