/** Decides which namespace a command means. */
import type { KubeClient } from "@coracle/kube";
import { usageError } from "../errors.ts";
import type { Manifest } from "../objects/manifests.ts";
import { isInstalledIn } from "./installed.ts";
import type { Move } from "./move.ts";

/** A client that knows which namespace and installation the user has named. */
export interface ScopedClient extends KubeClient {
  /** From `--namespace`. */
  readonly flagNamespace?: string | undefined;
  /** From `--release`. */
  readonly flagRelease?: string | undefined;
  /** From the kubeconfig, if the context has one. */
  readonly contextNamespace?: string | undefined;
}

interface System {
  readonly name: string;
  /** Set for a user's own manifests. */
  readonly folder?: string;
}

/** minikube and others write `default` into their contexts, so that does not tell what the user wants. */
export const isDeliberate = (namespace: string | undefined): namespace is string =>
  namespace !== undefined && namespace !== "default";

/** Undefined if the manifests stay as they are. */
export async function chooseMove(
  kube: ScopedClient,
  system: System,
  objects: readonly Manifest[],
  requested = kube.flagNamespace,
): Promise<Move | undefined> {
  // In a user's own manifests, the context only fills in missing namespaces, as with kubectl.
  if (requested === undefined && system.folder !== undefined) return undefined;
  const named = [...new Set(objects.flatMap(({ metadata }) => metadata.namespace ?? []))];
  if (named.length > 1)
    throw usageError(`${system.name} spans the namespaces ${named.join(", ")}, so --namespace does not apply.`);
  const from = named[0] ?? kube.namespace;
  const to = requested ?? (await byContext(kube, objects, from));
  return to === from ? undefined : { from, to };
}

/** An existing installation comes before a new one, so that `up` upgrades it and does not start an empty twin. */
async function byContext(kube: ScopedClient, objects: readonly Manifest[], own: string): Promise<string> {
  const { contextNamespace = own } = kube;
  if (contextNamespace === own || (await isInstalledIn(kube, objects, contextNamespace))) return contextNamespace;
  return isDeliberate(contextNamespace) && !(await isInstalledIn(kube, objects, own)) ? contextNamespace : own;
}

/** Says so if the system was found in `namespace` although the context names another one. */
export function contextMismatch(kube: ScopedClient, system: System, namespace: string): string | undefined {
  const { flagNamespace, contextNamespace } = kube;
  if (flagNamespace !== undefined || system.folder !== undefined) return undefined;
  if (!isDeliberate(contextNamespace) || contextNamespace === namespace) return undefined;
  return `The context names the namespace ${contextNamespace}, but ${system.name} is in ${namespace}.`;
}

/** Keeps a destructive command from falling through to another namespace than the context's. */
export function refuseMismatch(kube: ScopedClient, system: System, namespace: string): void {
  const mismatch = contextMismatch(kube, system, namespace);
  if (mismatch) throw usageError(`${mismatch} Nothing was changed. If you mean that one, add --namespace ${namespace}`);
}
