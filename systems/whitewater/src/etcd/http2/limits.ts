/** Limits on what one HTTP/2 client may use, and their defaults. */
export interface Http2Limits {
  /** Calls under way on one connection. Default 1000. */
  readonly maxStreams: number;
  /** Bytes of one message from a client. */
  readonly maxMessageBytes: number;
  /** Bytes of a call's answers that may wait for the client. Above this, the call is told to pause. Default 1 MiB. */
  readonly maxQueuedBytes: number;
  /**
   * Bytes that may wait to be written to one connection. Only a client that keeps asking without reading exceeds this,
   * and it is disconnected. Default 64 MiB.
   */
  readonly maxUnsentBytes: number;
  /** Bytes kept for all clients together, see `MemoryBudget`. Default 512 MiB. */
  readonly maxKeptBytes: number;
  readonly maxHeaderBytes: number;
  /** Time from the connection to the end of the client's preface. A slower client is disconnected. Default 10 s. */
  readonly prefaceTimeoutMs: number;
}

export const defaultLimits: Http2Limits = {
  /** @limit whitewater: calls in progress on one gRPC connection | further calls are refused, and may be retried */
  maxStreams: 1000,
  maxMessageBytes: 2 * 1024 * 1024,
  maxQueuedBytes: 1024 * 1024,
  maxUnsentBytes: 64 * 1024 * 1024,
  maxKeptBytes: 512 * 1024 * 1024,
  maxHeaderBytes: 16 * 1024,
  prefaceTimeoutMs: 10_000,
};
