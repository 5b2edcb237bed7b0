import type { Agent } from "node:http";

/** How to reach one API server, and with which credentials. */
export interface KubeConnection {
  /** `https://host:port`, or `http:` for a local proxy. May have a path prefix. */
  readonly server: string;
  /** Namespace to use if a call does not name one. */
  readonly namespace: string;
  readonly tls: TlsSettings;
  readonly credentials: Credentials;
  /** Makes all connections, such as through a proxy. Closing the client destroys it. Default: direct connections. */
  readonly agent?: Agent;
}

export interface TlsSettings {
  readonly ca?: string;
  /** Resolves with the current CA; used instead of `ca`. A cluster's CA may be replaced while its pods run. */
  readonly currentCa?: () => Promise<string>;
  readonly cert?: string;
  readonly key?: string;
  /** The name to expect in the server's certificate, if it is not the host of `server`. */
  readonly serverName?: string;
  readonly insecureSkipVerify?: boolean;
}

export interface Credentials {
  /** Value of the Authorization header; undefined if a client certificate or nothing identifies this client. */
  authorization(): Promise<string | undefined>;
  /** Call this if the server refused the credentials: they are then read again for the next call. */
  refresh(): void;
}
