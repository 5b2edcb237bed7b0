/** Starts peer discovery (by DNS, the Kubernetes API or a file) from the settings, and formats its result. */
import type { KubeClient } from "@coracle/kube";
import { type DiscoverOptions, type Discovery, discover, type Logger, type Peer } from "@coracle/pod";
import { addressOf } from "../membership/pod-locations.ts";
import type { ServerSettings } from "./settings.ts";

export type DiscoverySettings = Pick<
  ServerSettings,
  "peersFile" | "labelSelector" | "serviceName" | "servicePortName" | "namespace" | "clusterDomain" | "port"
>;

/** Returns undefined if no way of discovery is set: then this pod is alone. */
export function startDiscovery(
  settings: DiscoverySettings,
  kube: KubeClient | undefined,
  logger: Logger,
  hooks: Pick<DiscoverOptions, "onQuestion" | "onFailure">,
): Discovery | undefined {
  const { peersFile, labelSelector, serviceName, servicePortName, namespace, clusterDomain, port } = settings;
  const isSet = peersFile !== undefined || labelSelector !== undefined || (serviceName && servicePortName);
  if (!isSet) return undefined;
  const env = {
    ...process.env,
    PEERS_FILE: peersFile,
    LABEL_SELECTOR: labelSelector,
    SERVICE_NAME: serviceName,
    SERVICE_PORT_NAME: servicePortName,
    NAMESPACE: namespace,
    CLUSTER_DOMAIN: clusterDomain,
  };
  return discover({ env, port, logger, ...(kube && { kube }), ...hooks });
}

/** Peers from the Kubernetes API are printed one per line, and peers from DNS or a file as one list. */
export function peerLines(source: Discovery["source"], peers: readonly Peer[]): string {
  if (source !== "api") return `Peers: [${peers.map((peer) => JSON.stringify(addressOf(peer))).join(", ")}]`;
  return ["Peers:", ...peers.map(({ id, host }) => `  ${id} (${host})`)].join("\n");
}
