/** The addresses of members in Kubernetes, as they are told to Sentinel's clients. */
import type { Peer } from "@coracle/pod";
import type { Locate } from "../sentinel/group.ts";
import { split } from "../server/info/replication.ts";
import { announcedIn } from "./sharding/pod-topology.ts";

type Pod = Pick<Peer, "id" | "host" | "annotations">;

/**
 * Members are announced by their stable names, which a certificate can have. The exception is a program that runs
 * beside the embedded cluster, in no pod: it comes from 127.0.0.1, and can't resolve those names. If that is the only
 * loopback address, it is told of no other Sentinels, since only a pod's port for clients is announced (decision 18).
 */
export function locateInCluster(
  clientAddress: (id: string) => string,
  sentinelPort: number,
  pods: () => readonly Pod[],
): Locate {
  return (id, kind, caller) => {
    const { host, port: clientPort } = split(clientAddress(id));
    const port = kind === "client" ? clientPort : sentinelPort;
    const pod = caller.address === "127.0.0.1" ? pods().find((one) => one.id === id) : undefined;
    if (!pod?.host.startsWith("127.")) return { host, port };
    const announced = announcedIn(pod.annotations);
    if (!announced) return { host: pod.host, port };
    return kind === "client" ? announced : undefined;
  };
}
