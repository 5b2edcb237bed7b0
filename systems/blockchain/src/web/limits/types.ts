/** The types of the web API's rate limiter. */
import type { BlockList } from "node:net";
import type { Bucket, TokenResult } from "./bucket.ts";

export const strategies = ["ip", "url", "header", "query", "body"] as const;
export type Strategy = (typeof strategies)[number];

/** One `[[rate_limiter.limiter]]` of the settings file. */
export interface Limiter {
  readonly strategy: Strategy;
  /** The bucket for values that have none of their own. */
  readonly global?: Bucket;
  /** The key is an address, a path, or the name of a header, query parameter or body field. */
  readonly perValue: ReadonlyMap<string, Bucket>;
}

export interface LimitSettings {
  /** Undefined if the operator wants local buckets. */
  readonly redis?: { readonly host: string; readonly port: number };
  /** Addresses that are exempt from limits. */
  readonly whitelist: BlockList;
  readonly limiters: readonly Limiter[];
}

/** One bucket from which a request takes a token. */
export interface BucketCharge {
  /** The limiter's name, for `RateLimit-Policy`. */
  readonly name: string;
  /** The bucket's key. Its length is limited, whatever the client sent. */
  readonly key: string;
  readonly bucket: Bucket;
}

/**
 * `shared`: all webservers share the buckets in Redis. `local`: the buckets are those of this process, because Redis is
 * unavailable or not configured.
 */
export type LimitMode = "shared" | "local";

export interface BucketStore {
  /** Takes a token from all buckets, or from none if one is empty. Resolves with one result for each charge. */
  draw(charges: readonly BucketCharge[]): Promise<TokenResult[]>;
}
