/** The addresses of members in Kubernetes, as they are told to Sentinel's clients. */
import type { PeerDirectory } from "@coracle/lease-log";
import { hostAddress } from "@coracle/pod";
import type { Locate } from "../sentinel/group.ts";
import { split } from "../server/info/replication.ts";

/**
 * Members are announced by their stable names, which a certificate can have. The exception is a program that runs
 * beside the embedded cluster, in no pod: it comes from 127.0.0.1, and can't resolve those names.
 */
export function locateInCluster(
  clientAddress: (id: string) => string,
  sentinelPort: number,
  peers: Pick<PeerDirectory, "peers"> | undefined,
): Locate {
  return (id, kind, caller) => {
    const { host, port: clientPort } = split(clientAddress(id));
    const port = kind === "client" ? clientPort : sentinelPort;
    if (caller.address !== "127.0.0.1") return { host, port };
    const podAddress = peers ? peers.peers().find((peer) => peer.id === id)?.host : process.env.POD_IP;
    return hostAddress(podAddress ?? "", port) ?? { host, port };
  };
}
