/**
 * Finds another pod of the same StatefulSet by guessing its name, while discovery has found no peers.
 *
 * Kubernetes' DNS knows a pod's name a second or two after its start. If anyone asks earlier, DNS repeats that negative
 * answer to everyone for half a minute, and the pod stays hidden. So the names are looked up late, one after the other,
 * lowest ordinal first, and only until one is found. All pods thus connect to the same pod, which learns of them all.
 */
import type { PodClock } from "../clock.ts";
import type { SrvResolver } from "./dns.ts";
import type { Peer } from "./types.ts";

export interface SiblingOptions {
  /** This pod's name and address. */
  readonly name: string;
  readonly ip: string | undefined;
  /** The pod's name without its ordinal; undefined if it is not in a StatefulSet. */
  readonly set: string | undefined;
  /** Domain of the set's headless Service. If undefined, a reverse lookup of this pod's address tells it. */
  readonly zone: string | undefined;
  /** Port to dial. */
  readonly port: number | undefined;
}

/** Resolves with at most one peer; never rejects. */
export type SiblingSearch = () => Promise<readonly Peer[]>;

const FIRST_QUERY_MS = 2_000;
const STEP_MS = 1_000;
/** How long every DNS cache keeps an answer. */
const DNS_CACHE_MS = 30_000;
const MAX_SIBLINGS = 5;

export function siblingSearch(
  options: SiblingOptions,
  clock: PodClock,
  resolver: SrvResolver,
): SiblingSearch | undefined {
  const { name, set, ip, port } = options;
  const { hasAddress, namesOf } = resolver;
  if (set === undefined || port === undefined || !hasAddress || !namesOf) return undefined;
  const beganAt = clock.now();
  const names = Array.from({ length: MAX_SIBLINGS + 1 }, (_, n) => `${set}-${n}`).filter((each) => each !== name);
  const hostExists = cachedQuery(clock, (host) => hasAddress(host));
  const lookUpZone = cachedQuery(clock, async (address) => zoneIn(await namesOf(address), name));
  return async () => {
    // Each `STEP_MS` allows one more name to be tried.
    const step = Math.floor((clock.now() - beganAt - FIRST_QUERY_MS) / STEP_MS);
    if (step < 0) return [];
    const zone = options.zone ?? (ip && (await lookUpZone(ip)));
    for (const id of zone ? names.slice(0, Math.min(step + 1, MAX_SIBLINGS)) : []) {
      const host = `${id}.${zone}`;
      if (await hostExists(host)) return [{ id, host, port }];
    }
    return [];
  };
}

/**
 * Finds the domain in the names of this pod. A pod behind several Services has a name in each; only the one in its
 * headless Service begins with the pod's own name.
 */
const zoneIn = (names: readonly string[], pod: string): string | undefined =>
  names.find((each) => each.startsWith(`${pod}.`))?.slice(pod.length + 1);

/** Asks the same question only once per `DNS_CACHE_MS`, even if it failed. */
function cachedQuery<T>(
  clock: PodClock,
  query: (name: string) => Promise<T>,
): (name: string) => Promise<T | undefined> {
  const cache = new Map<string, { readonly at: number; readonly answer: Promise<T | undefined> }>();
  return (name) => {
    const cached = cache.get(name);
    if (cached && clock.now() - cached.at < DNS_CACHE_MS) return cached.answer;
    const answer = query(name).catch(() => undefined);
    cache.set(name, { at: clock.now(), answer });
    return answer;
  };
}
