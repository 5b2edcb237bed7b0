/** The rate limiter's token buckets in Redis, which all webservers share. */
import { Redis } from "ioredis";
import { BlockchainError, messageOf } from "../../errors.ts";
import { hasToken, type TokenResult, tokenResultOf } from "./bucket.ts";
import type { BucketCharge, BucketStore } from "./types.ts";

/**
 * Takes tokens in a single script, so that two webservers can't both take the last one. It uses Redis's clock, so those
 * of the webservers need not agree.
 *
 * Each key contains the time at which its bucket will be full, and expires then. SET with PX does both in one step, so
 * no key can stay for ever.
 *
 * KEYS: the buckets. ARGV: for each, its capacity and its refill time in microseconds. Answer: 1 or 0 for whether
 * tokens were taken, then for each bucket the microseconds until it was full.
 */
const SCRIPT = `
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local full, taken = {}, 1
for i, key in ipairs(KEYS) do
  full[i] = math.max(now, tonumber(redis.call('GET', key) or now))
  if full[i] - now + ARGV[2 * i] > ARGV[2 * i - 1] * ARGV[2 * i] then taken = 0 end
end
local answer = { taken }
for i, key in ipairs(KEYS) do
  answer[i + 1] = full[i] - now
  if taken == 1 then
    local at = full[i] + ARGV[2 * i]
    redis.call('SET', key, string.format('%.0f', at), 'PX', math.ceil((at - now) / 1000))
  end
end
return answer
`;

/** All keys have the same hash tag. So they are on the same node of a Redis Cluster, which the script requires. */
const PREFIX = "{blockchain:limits}:";

const CONNECT_TIMEOUT_MS = 2000;

export interface RedisStore extends BucketStore {
  /** Whether there is a connection. If not, `draw` fails at once. */
  readonly connected: boolean;
  /** Rejects when Redis doesn't answer. */
  ping(): Promise<void>;
  /** Calls the listener when the connection changes. */
  onChange(listener: (error?: string) => void): void;
  stop(): void;
}

export interface RedisOptions {
  readonly host: string;
  readonly port: number;
  readonly password?: string | undefined;
  /** How long a command may take before Redis counts as unavailable. */
  readonly timeoutMs: number;
}

/** The method that `defineCommand` adds. */
interface DrawCommand {
  drawTokens(keys: number, ...args: (string | number)[]): Promise<number[]>;
}

/** Connects in the background and keeps trying. Commands are not queued meanwhile. */
export function createRedisStore({ host, port, password, timeoutMs }: RedisOptions): RedisStore {
  const redis = new Redis({
    host,
    port,
    ...(password !== undefined && { password }),
    // With RESP3, a proxy may refuse HELLO, and a server's notice of maintenance would lengthen the timeout below.
    protocol: 2,
    connectTimeout: CONNECT_TIMEOUT_MS,
    // For the handshake. Our own commands have `answerOf`.
    commandTimeout: CONNECT_TIMEOUT_MS + timeoutMs,
    enableOfflineQueue: false,
    maxRetriesPerRequest: 0,
    autoResendUnfulfilledCommands: false,
    retryStrategy: (attempt) => Math.min(100 * attempt, 1000),
    reconnectOnError: () => false,
  });
  redis.defineCommand("drawTokens", { lua: SCRIPT });
  let lastError: string | undefined;
  // Without a listener, an error would end the process. A `close` event follows each error.
  redis.on("error", (error) => {
    lastError = messageOf(error);
  });
  return {
    get connected() {
      return redis.status === "ready";
    },
    draw: (charges) => answerOf(draw(redis, charges), timeoutMs),
    ping: async () => {
      await answerOf(redis.ping(), timeoutMs);
    },
    onChange: (listener) => {
      redis.on("ready", () => listener());
      redis.on("close", () => listener(lastError ?? "connection closed"));
    },
    stop: () => redis.disconnect(),
  };
}

/**
 * Rejects if no answer has arrived after `ms`. When this process has stalled, its timers run before it reads its
 * sockets. So the verdict waits for that read: the answer may have been there all along.
 */
function answerOf<T>(command: Promise<T>, ms: number): Promise<T> {
  return new Promise((resolve, reject) => {
    const timeOut = () => reject(new BlockchainError("connection", "Command timed out"));
    const timer = setTimeout(() => setImmediate(timeOut), ms);
    command.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

async function draw(redis: Redis, charges: readonly BucketCharge[]): Promise<TokenResult[]> {
  const keys = charges.map(({ key }) => PREFIX + key);
  const args = charges.flatMap(({ bucket }) => [bucket.capacity, Math.round(bucket.refillMs * 1000)]);
  const [taken, ...fullIn] = await (redis as Redis & DrawCommand).drawTokens(keys.length, ...keys, ...args);
  return charges.map(({ bucket }, index) => {
    const fullInUs = fullIn[index] ?? 0;
    // Calculate in whole microseconds, as the script does.
    const allowed = hasToken({ ...bucket, refillMs: Math.round(bucket.refillMs * 1000) }, fullInUs);
    return tokenResultOf(bucket, fullInUs / 1000, taken === 1, allowed);
  });
}
