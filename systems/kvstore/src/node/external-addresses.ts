/**
 * Where clients outside the cluster reach each member. Every pod has a Service of its own for them. Its address is
 * known only once a load balancer or a node port is assigned, so members watch the Services.
 */
import { type KubeClient, nameOf, resources } from "@coracle/kube";
import type { Logger } from "@coracle/pod";
import type { Service } from "kubernetes-types/core/v1.js";
import { messageOf } from "../errors.ts";
import type { Address } from "../sentinel/group.ts";

/** On a Service: the name or address to announce, in place of its load balancer's. */
const HOST_ANNOTATION = "coracle.dev/announce-host";
const POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name";

/** Undefined while the member has no such address. */
export type ExternalAddress = (id: string, portName: "client" | "sentinel") => Address | undefined;

export function addressOfService({ metadata, spec, status }: Service, portName: string): Address | undefined {
  const [ingress] = status?.loadBalancer?.ingress ?? [];
  const host = metadata?.annotations?.[HOST_ANNOTATION] || ingress?.hostname || ingress?.ip || "";
  const named = spec?.ports?.find(({ name }) => name === portName);
  const port = spec?.type === "NodePort" ? named?.nodePort : named?.port;
  // Replies separate their fields by blanks and commas.
  return port && /^[\w.:-]{1,253}$/.test(host) ? { host, port } : undefined;
}

/** While the API is away, the last addresses stay. RBAC: `list` and `watch` on Services. */
export function followExternalAddresses(
  kube: Pick<KubeClient, "watch">,
  logger: Pick<Logger, "warn">,
  selection: { readonly namespace: string; readonly labelSelector: string },
): { readonly addressOf: ExternalAddress; stop(): void } {
  const services = new Map<string, Service>();
  const stopping = new AbortController();
  const { signal } = stopping;
  const onInterrupt = (error: unknown): void => {
    if (!signal.aborted) logger.warn("the watch on EXTERNAL_SERVICES was interrupted", { reason: messageOf(error) });
  };
  const follow = async (): Promise<void> => {
    for await (const event of kube.watch(resources.services, { ...selection, signal, onInterrupt })) {
      if (event.type === "replaced") {
        services.clear();
        for (const service of event.objects) services.set(nameOf(service), service);
      } else if (event.type === "deleted") services.delete(nameOf(event.object));
      else services.set(nameOf(event.object), event.object);
    }
  };
  follow().catch(onInterrupt);
  return {
    addressOf: (id, portName) => {
      const service = [...services.values()].find(({ spec }) => spec?.selector?.[POD_NAME_LABEL] === id);
      return service && addressOfService(service, portName);
    },
    stop: () => stopping.abort(),
  };
}
