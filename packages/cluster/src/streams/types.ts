/** The types of `kubectl exec`, `attach` and `port-forward` requests. */
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import type { Kubelet, PodRef } from "../kubelet/types.ts";

/** A request for a pod subresource that asks for a protocol upgrade. It is already authenticated and authorized. */
export interface PodStream {
  readonly request: IncomingMessage;
  /** From now on, the stream owns the socket. */
  readonly socket: Duplex;
  readonly head: Buffer;
  readonly pod: PodRef;
  readonly subresource: "exec" | "attach" | "portforward";
  readonly query: URLSearchParams;
  readonly kubelet: Pick<Kubelet, "exec" | "attach" | "dial">;
}

/** What all stream protocols need. */
export interface StreamContext extends PodStream {
  /** Aborts when the client has disconnected. */
  readonly signal: AbortSignal;
  /** Must be called just before the protocol is switched. After that, errors can't be reported over HTTP any more. */
  onUpgrade(): void;
}
