/** Messages between the cluster's thread and the proxy's worker thread. */

import type { Address } from "../socket-address.ts";
import type { FrontendReport, IngressTable } from "./ingress-table.ts";

export interface ListenAddress extends Address {
  /**
   * Whether the Service also works without this address. True for addresses that are shared with the host, such as
   * 127.0.0.1:5555, which another program may use.
   */
  readonly optional: boolean;
  /** Whether a port-forward may take this address: the port that a load balancer has on 127.0.0.1. */
  readonly yields?: true;
  /** For externalTrafficPolicy: Local. Connections only go to endpoints on this node. */
  readonly node?: string;
  /** For internalTrafficPolicy: Local. Connections only go to endpoints on the client's node. */
  readonly usesClientNode?: true;
}

export interface Endpoint extends Address {
  /** Only set if a traffic policy needs it. */
  readonly node?: string;
}

/** One port of one Service: on which addresses to listen, and where connections go. */
export interface ProxyRow {
  /** In the form `namespace/name/port/protocol`. */
  readonly id: string;
  readonly protocol: "TCP" | "UDP";
  readonly listen: readonly ListenAddress[];
  /** Endpoints that accept new connections. */
  readonly endpoints: readonly Endpoint[];
  /** By a pod's address: until when it keeps its connections after it has left the Service, in ms since 1970. */
  readonly drainingUntil?: Readonly<Record<string, number>>;
  /** Unready or terminating endpoints that still belong to the Service. They only keep their open connections. */
  readonly draining: readonly Address[];
  /** For sessionAffinity: ClientIP. How long a client keeps its endpoint after its last connection. */
  readonly affinitySeconds?: number;
  /** The node of each pod, by the pod's address. Only set if a traffic policy needs it. */
  readonly nodeOfPod?: Readonly<Record<string, string>>;
}

export type ToWorker =
  | {
      readonly type: "change";
      readonly sequence: number;
      readonly rows: readonly ProxyRow[];
      readonly removed: readonly string[];
    }
  | { readonly type: "ingress"; readonly sequence: number; readonly table: IngressTable }
  /** Stops listening at the addresses that yield, or begins again. Open connections go on. */
  | { readonly type: "yield"; readonly sequence: number; readonly isYielding: boolean }
  | { readonly type: "stop" };

export type FromWorker =
  /** Every listener of the change with this number has been opened or refused. */
  | { readonly type: "applied"; readonly sequence: number }
  | { readonly type: "frontend"; readonly report: FrontendReport }
  | { readonly type: "refused"; readonly id: string; readonly at: ListenAddress; readonly code: string };

/**
 * The endpoints for a connection that arrived at `at`. A client that is not a pod is not on any node, so it can use all
 * endpoints.
 */
export function endpointsFor(row: ProxyRow, at: ListenAddress, client: string): readonly Endpoint[] {
  const node = at.usesClientNode ? row.nodeOfPod?.[client] : at.node;
  return node === undefined ? row.endpoints : row.endpoints.filter((endpoint) => endpoint.node === node);
}

export const addressKey = ({ address, port }: Address): string => `${address}:${port}`;
