/**
 * The rate limiter's token buckets: shared ones while Redis answers, and local ones as soon as it doesn't.
 *
 * Without Redis, it would be bad to let every request through, and worse to refuse every request. So each webserver
 * then counts on its own, starting from the last values in Redis, and says so in every answer.
 */
import type { Logger } from "@coracle/pod";
import { messageOf } from "../../errors.ts";
import type { TokenResult } from "./bucket.ts";
import type { LocalStore } from "./local-store.ts";
import type { RedisStore } from "./redis-store.ts";
import type { BucketCharge, LimitMode } from "./types.ts";

const RETRY_MS = 1000;

export interface TakenTokens {
  readonly draws: readonly TokenResult[];
  readonly mode: LimitMode;
}

export interface Buckets {
  /** Synchronous while the buckets are local: a promise for each request would cost more than the work. */
  draw(charges: readonly BucketCharge[]): TakenTokens | Promise<TakenTokens>;
  readonly mode: LimitMode;
  /** Why local buckets are used although Redis is configured. Undefined if everything is as configured. */
  readonly degraded: string | undefined;
  stop(): void;
}

export interface BucketsOptions {
  readonly local: LocalStore;
  /** Undefined if the operator wants local buckets. */
  readonly redis?: RedisStore;
  readonly logger: Logger;
}

export function createBuckets({ local, redis, logger }: BucketsOptions): Buckets {
  let degraded: string | undefined = redis && "not connected yet";
  let probe: NodeJS.Timeout | undefined;

  const fallBackToLocal = (reason: string): void => {
    if (degraded === undefined) logger.warn("Redis is down: each webserver counts requests for itself", { reason });
    degraded = reason;
    // Check regularly. If a connection stays open but stops answering, no event tells when it works again.
    probe ??= setInterval(() => void tryRedisAgain(), RETRY_MS).unref();
  };
  const tryRedisAgain = async (): Promise<void> => {
    try {
      if (!redis?.connected) return;
      await redis.ping();
    } catch (error) {
      degraded = messageOf(error);
      return;
    }
    clearInterval(probe);
    probe = undefined;
    if (degraded !== undefined) logger.info("rate limits are shared through Redis");
    degraded = undefined;
  };
  redis?.onChange((error) => (error === undefined ? void tryRedisAgain() : fallBackToLocal(error)));

  const drawLocal = (charges: readonly BucketCharge[]): TakenTokens => ({
    draws: local.drawNow(charges),
    mode: "local",
  });
  const drawShared = async (from: RedisStore, charges: readonly BucketCharge[]): Promise<TakenTokens> => {
    try {
      const draws = await from.draw(charges);
      local.copyState(charges, draws);
      return { draws, mode: "shared" };
    } catch (error) {
      fallBackToLocal(messageOf(error));
      return drawLocal(charges);
    }
  };

  return {
    draw: (charges) => (redis && degraded === undefined ? drawShared(redis, charges) : drawLocal(charges)),
    get mode() {
      return redis && degraded === undefined ? "shared" : "local";
    },
    get degraded() {
      return degraded;
    },
    stop() {
      clearInterval(probe);
      redis?.stop();
    },
  };
}
