/** The server's counters of connections, commands, bytes, expiries and evictions. */

export interface ServerStats {
  connections: number;
  rejectedConnections: number;
  commands: number;
  bytesIn: number;
  bytesOut: number;
  expiredKeys: number;
  expiredFields: number;
  evictedKeys: number;
  /** Clients that were disconnected because they did not read their replies or messages. */
  slowReaders: number;
}
