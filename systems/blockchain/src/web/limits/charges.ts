/**
 * Determines from which of the rate limiter's token buckets a request takes tokens. Depends only on the limits and on
 * what the client sent.
 */
import { hash } from "node:crypto";
import { isIPv6 } from "node:net";
import type { Bucket } from "./bucket.ts";
import type { BucketCharge, Limiter, Strategy } from "./types.ts";

/** The parts of a request that limits look at. */
export interface LimitedRequest {
  /** The client's address, taking proxies into account: see `clientAddress`. */
  readonly ip: string;
  /** The path without its query. */
  readonly path: string;
  /** The pattern of the route that serves it, such as `/api/v1/wallet/:address`. Undefined for unknown paths. */
  readonly route: string | undefined;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly query: Readonly<Record<string, unknown>>;
  /** Undefined until the body has been read. */
  readonly body?: unknown;
}

interface MatchedBucket {
  /** The value found. Its name is included where a limiter looks at several fields. */
  readonly value: string;
  readonly bucket: Bucket | undefined;
}

/** For each strategy, the values found in a request and their buckets. */
const matchers: Readonly<Record<Strategy, (limiter: Limiter, request: LimitedRequest) => readonly MatchedBucket[]>> = {
  ip: ({ perValue, global }, { ip }) => [{ value: networkOf(ip), bucket: perValue.get(ip) ?? global }],
  // All unknown paths share one bucket. Otherwise each invented path would have a new one.
  url: ({ perValue, global }, { path, route }) => {
    const own = perValue.get(path);
    if (own) return [{ value: path, bucket: own }];
    const ofRoute = route === undefined ? undefined : perValue.get(route);
    if (ofRoute) return [{ value: route ?? "", bucket: ofRoute }];
    return [{ value: route === undefined ? "" : path, bucket: global }];
  },
  header: (limiter, { headers }) => {
    const named = [...limiter.perValue].flatMap(([name, bucket]) => field(name, headers[name], bucket));
    return named.length > 0 ? named : field("authorization", headers.authorization, limiter.global);
  },
  query: ({ perValue }, { query }) => [...perValue].flatMap(([name, bucket]) => field(name, query[name], bucket)),
  body: ({ perValue }, { body }) =>
    isRecord(body) ? [...perValue].flatMap(([name, bucket]) => field(name, body[name], bucket)) : [],
};

/** The buckets of all limiters, in their order. Those for `body` are included only once the body has been read. */
export function chargesOf(limiters: readonly Limiter[], request: LimitedRequest): BucketCharge[] {
  return limiters.flatMap((limiter, index) =>
    matchers[limiter.strategy](limiter, request).flatMap(({ value, bucket }) =>
      bucket ? [{ name: limiter.strategy, key: keyOf(limiter, index, value), bucket }] : [],
    ),
  );
}

/** Values are hashed. So all keys have the same length, and nobody can read tokens and addresses in Redis. */
const keyOf = ({ strategy }: Limiter, index: number, value: string): string =>
  `${strategy}${index}:${hash("sha256", value, "base64url").slice(0, 22)}`;

function field(name: string, value: unknown, bucket: Bucket | undefined): MatchedBucket[] {
  if (value === undefined || value === null) return [];
  return [{ value: `${name}\n${typeof value === "string" ? value : JSON.stringify(value)}`, bucket }];
}

/**
 * Treats an IPv6 client's whole /64 as one address, since the client could use a different address in it for each
 * request.
 */
function networkOf(ip: string): string {
  if (!isIPv6(ip)) return ip;
  const [head = "", tail] = ip.split("%", 1)[0]?.split("::") ?? [];
  const left = head === "" ? [] : head.split(":");
  const right = tail === undefined || tail === "" ? [] : tail.split(":");
  const zeros = tail === undefined ? 0 : Math.max(0, 8 - left.length - right.length);
  return `${[...left, ...Array<string>(zeros).fill("0"), ...right]
    .slice(0, 4)
    .map((part) => Number.parseInt(part, 16).toString(16))
    .join(":")}::/64`;
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);
