/** Plain data that the cluster's thread exchanges with the gateway, the Ingress proxy in the worker thread. */
import type { Address } from "../socket-address.ts";

/** A port of a Service, as named in a rule. */
export interface IngressBackend {
  /** In the form `namespace/service:port`. */
  readonly id: string;
  /** Endpoints that accept new requests. If there are none, the response is 503. */
  readonly endpoints: readonly Address[];
  /** Unready or terminating endpoints that still belong to the Service. They only finish their current requests. */
  readonly draining: readonly Address[];
  readonly affinitySeconds?: number;
}

export interface IngressPath {
  /** Begins with "/". A prefix has no "/" at the end; "" is the prefix of all paths. */
  readonly path: string;
  readonly isExact: boolean;
  readonly backend: string;
}

export interface IngressHost {
  /** Sorted by precedence: longest first, and exact paths before prefixes. */
  readonly paths: readonly IngressPath[];
  /** The backend for requests to this host that match no path. */
  readonly defaultBackend?: string;
}

export interface IngressRoutes {
  /** The key is a host name in lower case, `*.domain`, or "" for rules without a host. */
  readonly hosts: Readonly<Record<string, IngressHost>>;
  readonly defaultBackend?: string;
}

export interface IngressCertificate {
  /** The certificate's server names, possibly `*.domain`. If empty, it serves all names without their own. */
  readonly names: readonly string[];
  readonly certificatePem: string;
  readonly keyPem: string;
}

/** Everything that is served at one load-balancer address. */
export interface IngressFrontend {
  readonly address: string;
  /** Also served at 127.0.0.1. */
  readonly isOnLoopback: boolean;
  readonly routes: IngressRoutes;
  /** The last one is used for names that no other certificate covers. */
  readonly certificates: readonly IngressCertificate[];
}

export interface IngressTable {
  readonly frontends: readonly IngressFrontend[];
  readonly backends: readonly IngressBackend[];
}

/** The URLs on which a frontend is now listening, such as `http://127.10.255.254` or `https://127.0.0.1:8443`. */
export interface FrontendReport {
  readonly address: string;
  readonly urls: readonly string[];
}
