/**
 * Applies the rate limits. Limits that look into the body apply just before the handler; all others apply before the
 * body is read.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { BlockchainError } from "../../errors.ts";
import { isApi } from "../security-headers.ts";
import type { Buckets, TakenTokens } from "./buckets.ts";
import { chargesOf, type LimitedRequest } from "./charges.ts";
import { addressOf } from "./client-address.ts";
import { limitHeaders, type Outcome, retryAfterSeconds, strictest } from "./headers.ts";
import type { BucketCharge, Limiter, LimitMode, LimitSettings } from "./types.ts";

declare module "fastify" {
  interface FastifyContextConfig {
    /** Exempts the route from limits. Used for health checks, which the kubelet calls. */
    readonly unlimited?: boolean;
  }
  interface FastifyRequest {
    limitOutcomes: readonly Outcome[];
  }
}

export interface GuardOptions {
  readonly settings: LimitSettings;
  readonly buckets: Buckets;
  readonly trustedHops: number;
  /** Whether another webserver has counted this request already. */
  readonly isCounted: (request: FastifyRequest) => boolean;
  /** Called for each refused request. */
  readonly refused: (strategy: string) => void;
}

export function installGuard(
  server: FastifyInstance,
  { settings, buckets, trustedHops, isCounted, refused }: GuardOptions,
): void {
  const bodyLimiters = settings.limiters.filter(({ strategy }) => strategy === "body");
  const headLimiters = settings.limiters.filter(({ strategy }) => strategy !== "body");
  server.decorateRequest("limitOutcomes");
  if (settings.limiters.length === 0) return;

  const isWhitelisted = whitelistOf(settings);
  const enforce = (
    request: FastifyRequest,
    reply: FastifyReply,
    charges: readonly BucketCharge[],
    tokens: TakenTokens,
  ): void => {
    const newOutcomes = charges.map(
      (charge, index): Outcome => ({ charge, draw: tokens.draws[index] as Outcome["draw"] }),
    );
    request.limitOutcomes = [...(request.limitOutcomes ?? []), ...newOutcomes];
    applyLimits(request.limitOutcomes, tokens.mode, reply, refused);
  };
  /** Returns a promise only if the buckets are in Redis. */
  const chargeRequest = (
    limiters: readonly Limiter[],
    request: FastifyRequest,
    reply: FastifyReply,
  ): Promise<void> | undefined => {
    const { config, url: route } = request.routeOptions;
    if (config.unlimited || !isApi(request.url) || isCounted(request)) return undefined;
    const limited = limitedRequestOf(request, request.is404 ? undefined : route, trustedHops);
    if (isWhitelisted(limited.ip)) return undefined;
    const charges = chargesOf(limiters, limited);
    if (charges.length === 0) return undefined;
    const tokens = buckets.draw(charges);
    if (tokens instanceof Promise) return tokens.then((sharedTokens) => enforce(request, reply, charges, sharedTokens));
    enforce(request, reply, charges, tokens);
    return undefined;
  };
  const hook =
    (limiters: readonly Limiter[]) =>
    (request: FastifyRequest, reply: FastifyReply, done: (error?: Error) => void): void => {
      let waiting: Promise<void> | undefined;
      try {
        waiting = chargeRequest(limiters, request, reply);
      } catch (error) {
        done(error as Error);
        return;
      }
      if (waiting) waiting.then(() => done(), done);
      else done();
    };
  server.addHook("onRequest", hook(headLimiters));
  if (bodyLimiters.length > 0) server.addHook("preHandler", hook(bodyLimiters));
}

/** Adds the headers about limits. Throws BlockchainError("too-many") if a limit is exceeded. */
function applyLimits(
  outcomes: readonly Outcome[],
  mode: LimitMode,
  reply: FastifyReply,
  refused: GuardOptions["refused"],
): void {
  reply.headers(limitHeaders(outcomes, mode));
  const strictestOutcome = strictest(outcomes);
  if (strictestOutcome === undefined || strictestOutcome.draw.allowed) return;
  refused(strictestOutcome.charge.name);
  const seconds = retryAfterSeconds(strictestOutcome);
  throw new BlockchainError(
    "too-many",
    `too many requests (limit by ${strictestOutcome.charge.name}): try again in ${seconds} s`,
  );
}

function limitedRequestOf(request: FastifyRequest, route: string | undefined, trustedHops: number): LimitedRequest {
  return {
    ip: addressOf(request, trustedHops),
    path: request.url.split("?", 1)[0] ?? "",
    route,
    headers: request.headers,
    query: request.query as Readonly<Record<string, unknown>>,
    body: request.body,
  };
}

/**
 * Whether an address is exempt from limits. If the list is empty, as it mostly is, this skips the native check: the
 * object that it creates for each request would cost more than everything else here.
 */
function whitelistOf({ whitelist }: LimitSettings): (ip: string) => boolean {
  if (whitelist.rules.length === 0) return () => false;
  return (ip) => whitelist.check(ip, ip.includes(":") ? "ipv6" : "ipv4");
}
