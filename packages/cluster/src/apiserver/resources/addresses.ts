/** Keeps an IPAddress for the cluster IP of each Service, as the allocator of kube-apiserver does. */
import type { Service } from "kubernetes-types/core/v1.js";
import { isStatus } from "../../machinery/errors.ts";
import { isOwnAddress, ownAddressLabels } from "../../machinery/kinds/service/addresses.ts";
import type { ApiObject, Registry, Stored } from "../../machinery/types.ts";

const RESOURCE = "ipaddresses.networking.k8s.io";

const addressOf = (service: Service | undefined): string | undefined => {
  const { clusterIP } = service?.spec ?? {};
  return clusterIP && clusterIP !== "None" ? clusterIP : undefined;
};

const ipAddressOf = (address: string, { metadata }: Stored<Service>): ApiObject => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "IPAddress",
  metadata: { name: address, labels: ownAddressLabels },
  spec: { parentRef: { group: "", resource: "services", namespace: metadata.namespace, name: metadata.name } },
});

/** Returns the stop function. */
export function recordAddresses(registry: Registry, report: (error: unknown) => void): () => void {
  let isStopped = false;
  const reportFailure = (write: Promise<unknown>) =>
    write.catch((error) => {
      const isAlreadyDone = isStatus(error, "AlreadyExists") || isStatus(error, "NotFound");
      if (!isStopped && !isAlreadyDone) report(error);
    });
  const unsubscribe = registry.subscribe("services", ({ type, object, previous }) => {
    const before = type === "DELETED" ? addressOf(object) : addressOf(previous);
    const after = type === "DELETED" ? undefined : addressOf(object);
    if (before === after) return;
    if (before) void reportFailure(registry.delete(RESOURCE, "", before));
    if (after) void reportFailure(registry.create(RESOURCE, ipAddressOf(after, object)));
  });
  // A Service may have gone just before the last stop.
  const used = new Set(registry.list("services").map(addressOf));
  for (const address of registry.list(RESOURCE))
    if (isOwnAddress(address) && !used.has(address.metadata.name))
      void reportFailure(registry.delete(RESOURCE, "", address.metadata.name));
  return () => {
    isStopped = true;
    unsubscribe();
  };
}

/** The range from which cluster IPs are allocated. It is fixed when the cluster is created. */
export async function createServiceRange(registry: Registry, firstAddress: string): Promise<void> {
  const cidrs = [`${firstAddress.replace(/\d+$/, "0")}/17`];
  if (registry.get("servicecidrs.networking.k8s.io", "", "kubernetes")) return;
  await registry.create("servicecidrs.networking.k8s.io", { metadata: { name: "kubernetes" }, spec: { cidrs } });
}
