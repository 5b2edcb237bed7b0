/** What the peer protocol needs from a connection. A node uses TCP; tests connect nodes in memory. */
export interface Transport {
  readonly host: string;
  readonly port: number;
  readonly isInbound: boolean;
  /** Address and port of this node's end, if known. */
  readonly local?: string;
  /**
   * The received bytes in order, until either side closes. Reading slowly slows the sender down. May reject when the
   * connection breaks.
   */
  readonly chunks: AsyncIterable<Buffer>;
  /** The number of bytes passed to `write` that have not been sent yet. */
  readonly queuedBytes: number;
  /** Ignored after `close`. */
  write(bytes: Buffer): void;
  /** Resolves when `queuedBytes` is small again or the connection is closed. */
  drained(): Promise<void>;
  close(): void;
}

export interface Listener {
  readonly host: string;
  readonly port: number;
  close(): Promise<void>;
}

export interface TransportFactory {
  listen(host: string, port: number, accept: (transport: Transport) => void): Promise<Listener>;
  /** Rejects with P2pError `connection`. A name is resolved each time, since pods change their addresses. */
  dial(host: string, port: number, signal: AbortSignal): Promise<Transport>;
  /** Resolves a name to a numeric address. */
  resolve(host: string): Promise<string>;
}
