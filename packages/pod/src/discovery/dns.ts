/** Peer discovery by the DNS SRV records of a headless Service. */
import dns from "node:dns/promises";
import type { PodClock } from "../clock.ts";
import { PodError } from "../errors.ts";
import type { PeerSource } from "./feed.ts";
import { type Answer, poll } from "./poll.ts";
import type { SiblingSearch } from "./siblings.ts";
import type { Peer } from "./types.ts";

/** The DNS queries. The default uses Node's own resolver, and so the servers that the process is configured with. */
export interface SrvResolver {
  resolveSrv(name: string): Promise<readonly { readonly name: string; readonly port: number }[]>;
  /** Node does not report the TTL of SRV records. In cluster DNS, the service's addresses have the same TTL. */
  ttlSeconds(host: string): Promise<number>;
  /**
   * Together with `namesOf`, finds other pods of a StatefulSet by name while there are no SRV records. Rejects if the
   * name does not exist.
   */
  hasAddress?(host: string): Promise<boolean>;
  /** Returns every name of an address. */
  namesOf?(address: string): Promise<readonly string[]>;
}

export interface DnsOptions {
  readonly service: string;
  readonly portName: string;
  readonly namespace: string;
  readonly clusterDomain: string;
}

/** Polling follows the records' TTL (5 s in some clusters, 30 s in others), within these bounds. */
const MIN_POLL_MS = 1_000;
const MAX_POLL_MS = 30_000;
/** Longest pause between attempts until the first answer. */
const MAX_FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 10_000;
const DEFAULT_TTL_SECONDS = 5;

export const nodeResolver: SrvResolver = {
  resolveSrv: (name) => dns.resolveSrv(name),
  async ttlSeconds(host) {
    const records = await dns.resolve4(host, { ttl: true });
    return Math.min(...records.map((record) => record.ttl));
  },
  hasAddress: async (host) => (await dns.resolve4(host).catch(() => dns.resolve6(host))).length > 0,
  namesOf: (address) => dns.reverse(address),
};

/**
 * Finds peers by a headless Service's SRV records. They list only ready pods, unless the Service publishes not-ready
 * addresses. Hosts stay names, to be resolved for every connection. Until the first answer, `siblings` guesses the
 * names of the StatefulSet's other pods: if a pod asks before the records exist, DNS caches "no such name" for 30 s.
 */
export function dnsSource(
  options: DnsOptions,
  clock: PodClock,
  resolver: SrvResolver,
  siblings: SiblingSearch = async () => [],
): PeerSource {
  const zone = zoneOf(options);
  const question = `_${options.portName}._tcp.${zone}`;
  let hasHadAnswer = false;
  const findPeers = async (): Promise<Answer> => {
    try {
      const answer = await query(question, zone, resolver);
      hasHadAnswer = true;
      return answer;
    } catch (error) {
      const peers = hasHadAnswer ? [] : await siblings();
      if (peers.length === 0) throw error;
      return { peers, nextInMs: MAX_FIRST_RETRY_MS };
    }
  };
  const maxRetryDelayMs = (): number => (hasHadAnswer ? MAX_RETRY_MS : MAX_FIRST_RETRY_MS);
  return { kind: "dns", run: (report, signal) => poll(findPeers, clock, report, signal, maxRetryDelayMs) };
}

/** The domain of a Service. */
export const zoneOf = ({ service, namespace, clusterDomain }: Omit<DnsOptions, "portName">): string =>
  `${service}.${namespace}.svc.${clusterDomain}`;

async function query(question: string, zone: string, resolver: SrvResolver): Promise<Answer> {
  const ttl = resolver.ttlSeconds(zone).catch(() => DEFAULT_TTL_SECONDS);
  const records = await resolver.resolveSrv(question);
  // This pod is a member itself, so an empty answer comes from a cache, or the Service does not exist yet.
  if (records.length === 0) throw new PodError("source", `${question} has no records`);
  return { peers: records.map(peerOf), nextInMs: Math.min(MAX_POLL_MS, Math.max(MIN_POLL_MS, (await ttl) * 1000)) };
}

function peerOf({ name, port }: { readonly name: string; readonly port: number }): Peer {
  const host = name.replace(/\.$/, "").toLowerCase();
  return { id: host.split(".", 1)[0] ?? host, host, port };
}
