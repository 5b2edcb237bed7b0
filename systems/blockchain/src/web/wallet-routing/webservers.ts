/**
 * The webservers of a StatefulSet, which share one public address but each have a wallet file of their own.
 *
 * New wallets are kept by the first pod, because it exists at every scale: an autoscaler removes the others together
 * with their names. Affinity to a client's address or cookie was rejected. It would show other wallets on a second
 * device, and after each restart of a pod.
 */
import { discover, type Logger, type Peer, type PodIdentity } from "@coracle/pod";

export interface Webservers {
  /** The name of this pod. */
  readonly self: string;
  /** The name of the pod that keeps new wallets. */
  readonly defaultOwner: string;
  /** The others that can be reached, as far as is known. */
  others(): readonly Pick<Peer, "id" | "host" | "port">[];
  stop(): Promise<void>;
}

export interface FindOptions {
  /** The webservers' headless Service. It has a port called `web`. */
  readonly service: string | undefined;
  readonly identity: PodIdentity;
  readonly port: number;
  readonly logger: Logger;
}

/** Undefined if this webserver is alone. It then keeps its wallets itself. */
export function findWebservers({ service, identity, port, logger }: FindOptions): Webservers | undefined {
  const { name: self, set, namespace } = identity;
  if (!service || set === undefined) return undefined;
  const env = { SERVICE_NAME: service, SERVICE_PORT_NAME: "web", POD_NAMESPACE: namespace, POD_NAME: self };
  const clusterDomain = process.env.CLUSTER_DOMAIN;
  const discovery = discover({
    env: { ...env, ...(clusterDomain && { CLUSTER_DOMAIN: clusterDomain }) },
    port,
    logger,
  });
  return {
    self,
    defaultOwner: `${set}-0`,
    others: () => discovery.peers().filter(({ id }) => id !== self),
    stop: () => discovery.stop(),
  };
}
