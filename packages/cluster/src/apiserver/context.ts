/** The types that the API server passes to its request handlers. */

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { Kubelet, PodRef } from "../kubelet/types.ts";
import type { AddressPlan } from "../machinery/address-plan.ts";
import type { ApiRegistry } from "../machinery/api-registry.ts";
import type { IneffectiveFaults } from "../machinery/fault-spec/api.ts";
import type { Clock, StoredObject } from "../machinery/types.ts";
import type { Rbac } from "./auth/rbac.ts";
import type { Tokens } from "./auth/tokens.ts";
import type { UserInfo } from "./auth/user.ts";
import type { RequestInfo } from "./http/request-info.ts";
import type { Upgrade } from "./http/web-socket-response.ts";
import type { RequestCounters } from "./metrics.ts";
import type { ServedVersion } from "./served.ts";

/** What request handlers need. There is one per server. */
export interface ApiContext {
  readonly registry: ApiRegistry;
  readonly kubelet: Kubelet;
  readonly tokens: Tokens;
  readonly rbac: Rbac;
  readonly remoteApis: RemoteApis;
  readonly clock: Clock;
  readonly plan: AddressPlan;
  readonly counters: RequestCounters;
  /** Aborted when the server stops. This ends all open streams. */
  readonly stopping: AbortSignal;
  readonly podStreams: PodStreamHandler | undefined;
  readonly faults: RequestFaults | undefined;
  readonly ineffectiveFaults?: (() => IneffectiveFaults) | undefined;
  /** Called with errors that are the server's own fault. */
  readonly report: (error: unknown) => void;
}

/** One authenticated and authorized request. */
export interface ApiCall {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly info: RequestInfo;
  readonly user: UserInfo;
}

/** Injects faults between the authorization of a request and its response. */
export interface RequestFaults {
  /**
   * Undefined if the request is not affected. Otherwise resolves with whether to continue, or rejects with the
   * StatusError to send.
   */
  intercept(call: ApiCall): Promise<boolean> | undefined;
}

/** An authorized request to switch from HTTP to a stream into a pod. The handler owns the socket. */
export interface PodStream {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
  readonly pod: PodRef;
  readonly subresource: "exec" | "attach" | "portforward";
  readonly query: URLSearchParams;
  readonly kubelet: Pick<Kubelet, "exec" | "attach" | "dial">;
  /** Awaited before the answer to a port-forward whose client will then listen on this machine. */
  readonly freeLocalPorts?: () => Promise<void> | undefined;
}

export type PodStreamHandler = (stream: PodStream) => void;

export interface UpgradeCall extends Upgrade {
  readonly info: RequestInfo;
  readonly user: UserInfo;
}

/** An APIService that names a Service. */
export type RemoteApi = StoredObject;

export interface RemoteApis {
  /** The registration of a version that another server serves. */
  find(group: string, version: string): RemoteApi | undefined;
  /** Whether that server answered when it was last asked. */
  isAvailable(api: RemoteApi): boolean;
  /** Passes the request on, and the response back. Rejects with ServiceUnavailable. */
  forward(call: ApiCall, api: RemoteApi): Promise<void>;
  /** Does the same for a request that switches protocols. */
  upgrade(call: UpgradeCall, api: RemoteApi): Promise<void>;
  /** Asks the server of an APIService which resources it has. Rejects with the reason if it does not answer. */
  discover(name: string): Promise<void>;
  /** What the aggregated API servers serve, according to their cached discovery documents. */
  served(): readonly (ServedVersion & { readonly group: string })[];
}
