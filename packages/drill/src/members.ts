/** Tracks the members of the system under test through the Kubernetes API while a drill runs. */
import { nameOf, resources, servesTls } from "@coracle/kube";
import { shardOfPod } from "@coracle/kube/shards";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { DrillContext } from "./context.ts";
import type { Access, Member } from "./plugin.ts";
import { watchCollection } from "./watch.ts";

export interface Members extends Access {
  pod(name: string): Pod | undefined;
  pods(): readonly Pod[];
  /** Called with each new state of a pod, also the last one of a deleted pod. */
  onChange?: (pod: Pod) => void;
  stop(): void;
}

/** Resolves once the pods are known. */
export async function followMembers(context: DrillContext, port: number): Promise<Members> {
  const pods = new Map<string, Pod>();
  const labelSelector = Object.entries(context.labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(",");
  const { kube, namespace } = context;
  const isMember = (pod: Pod): boolean => context.isMember?.(pod) ?? true;
  let members: Members | undefined;
  const stop = await watchCollection(kube, resources.pods, { namespace, labelSelector }, (event) => {
    if (event.type === "replaced") {
      pods.clear();
      for (const pod of event.objects.filter(isMember)) pods.set(nameOf(pod), pod);
    } else if (event.type === "deleted" || !isMember(event.object)) pods.delete(nameOf(event.object));
    else pods.set(nameOf(event.object), event.object);
    for (const pod of event.type === "replaced" ? event.objects : [event.object])
      if (isMember(pod)) members?.onChange?.(pod);
  });
  const member = (pod: Pod): Member[] => {
    const { name = "" } = pod.metadata ?? {};
    const address = pod.status?.podIP;
    if (!address || pod.metadata?.deletionTimestamp) return [];
    const aliases = [address, pod.metadata?.annotations?.["coracle.dev/announce-address"] ?? []].flat();
    const reached = context.reach({ name, address }, port);
    return [{ name, ...reached, servesTls: servesTls(pod, port), aliases, shard: shardOfPod(pod) }];
  };
  members = {
    members: () => [...pods.values()].flatMap(member),
    pod: (name) => pods.get(name),
    pods: () => [...pods.values()],
    secret: createSecretCache(context),
    stop,
  };
  return members;
}

/**
 * Reads each secret only once. It is needed for every connection, and while a system is down, clients try to connect
 * hundreds of times a second.
 */
function createSecretCache(context: DrillContext): Access["secret"] {
  const known = new Map<string, Promise<string | undefined>>();
  return (name, key) => {
    const id = `${name}/${key}`;
    const value = known.get(id) ?? context.readSecret?.(name, key) ?? readSecret(context, name, key);
    known.set(id, value);
    value.catch(() => known.delete(id));
    return value;
  };
}

async function readSecret({ kube, namespace }: DrillContext, name: string, key: string): Promise<string | undefined> {
  const { items } = await kube.list(resources.secrets, { namespace, fieldSelector: `metadata.name=${name}` });
  const encoded = items[0]?.data?.[key];
  return encoded === undefined ? undefined : Buffer.from(encoded, "base64").toString();
}
