/** The types of `kubectl exec`, `attach` and `port-forward` requests. */
import type { PodStream } from "../apiserver/context.ts";

/** What all stream protocols need. */
export interface StreamContext extends PodStream {
  /** Aborts when the client has disconnected. */
  readonly signal: AbortSignal;
  /** Must be called just before the protocol is switched. After that, errors can't be reported over HTTP any more. */
  onUpgrade(): void;
}
