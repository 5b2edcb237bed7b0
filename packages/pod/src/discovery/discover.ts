/** The entry point of peer discovery: chooses a file, the Kubernetes API or DNS as the source. */

import { clusterDomain as domainIn } from "@coracle/base/request-guard";
import { connectKube, type KubeClient } from "@coracle/kube";
import { type PodClock, systemClock } from "../clock.ts";
import { PodError } from "../errors.ts";
import { podIdentity } from "../identity.ts";
import { apiSource } from "./api.ts";
import { dnsSource, nodeResolver, type SrvResolver, zoneOf } from "./dns.ts";
import { type FeedOptions, PeerFeed, type PeerSource } from "./feed.ts";
import { fileSource } from "./file.ts";
import { type SiblingSearch, siblingSearch } from "./siblings.ts";
import type { Discovery } from "./types.ts";

export interface DiscoverOptions extends FeedOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Port to dial if the source does not name one. */
  readonly port?: number;
  /** Client for the Kubernetes API source; default: a new connection. */
  readonly kube?: KubeClient;
  readonly resolver?: SrvResolver;
  /** Called for each DNS query; for metrics. */
  readonly onQuestion?: () => void;
}

/**
 * Starts looking for peers. The environment chooses how: `PEERS_FILE` (a file), else `LABEL_SELECTOR` (the Kubernetes
 * API), else `SERVICE_NAME` with `SERVICE_PORT_NAME` (DNS). Throws PodError `config` if none of them is set.
 */
export function discover(options: DiscoverOptions = {}): Discovery {
  const { env = process.env, clock = systemClock } = options;
  return new PeerFeed(chooseSource(env, options, clock), options);
}

function chooseSource(env: NonNullable<DiscoverOptions["env"]>, options: DiscoverOptions, clock: PodClock): PeerSource {
  const namespace = env.POD_NAMESPACE || env.NAMESPACE || "default";
  const portName = env.SERVICE_PORT_NAME || undefined;
  const clusterDomain = domainIn(env);
  const zone = env.SERVICE_NAME ? zoneOf({ service: env.SERVICE_NAME, namespace, clusterDomain }) : undefined;
  const resolver = withQueryHook(options);
  const siblings = (): SiblingSearch | undefined =>
    siblingSearch({ ...podIdentity(env), zone, port: options.port }, clock, resolver);
  if (env.PEERS_FILE) return fileSource(env.PEERS_FILE, options.port, clock, siblings());
  if (env.LABEL_SELECTOR) {
    const { port, kube } = options;
    const connect = async () => kube ?? (await connectKube({ env }));
    return apiSource({ labelSelector: env.LABEL_SELECTOR, namespace, portName, port }, connect);
  }
  if (env.SERVICE_NAME && portName) {
    return dnsSource({ service: env.SERVICE_NAME, portName, namespace, clusterDomain }, clock, resolver, siblings());
  }
  throw new PodError(
    "config",
    "no way to find peers: set PEERS_FILE, or LABEL_SELECTOR, or SERVICE_NAME and SERVICE_PORT_NAME",
  );
}

function withQueryHook({ resolver = nodeResolver, onQuestion = () => undefined }: DiscoverOptions): SrvResolver {
  const { hasAddress, namesOf } = resolver;
  const hooked =
    <T>(query: (name: string) => Promise<T>) =>
    (name: string): Promise<T> => {
      onQuestion();
      return query(name);
    };
  return {
    resolveSrv: hooked((name) => resolver.resolveSrv(name)),
    ttlSeconds: hooked((host) => resolver.ttlSeconds(host)),
    ...(hasAddress && { hasAddress: hooked((host) => hasAddress.call(resolver, host)) }),
    ...(namesOf && { namesOf: hooked((address) => namesOf.call(resolver, address)) }),
  };
}
