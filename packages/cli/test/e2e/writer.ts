/** A client that continuously writes numbered keys, whatever happens, and records which writes were acknowledged. */
import { Redis } from "ioredis";

export interface Writer {
  /** The keys whose writes were acknowledged, in order. */
  readonly acknowledged: readonly string[];
  /** Resolves after `count` more acknowledged writes. */
  more(count: number): Promise<void>;
  stop(): Promise<void>;
}

/**
 * The pause between two writes. Without it, the writer would take CPU time from the servers that it waits for.
 */
const PAUSE_MS = 2;

/** Writes each key once. A write without an answer may or may not have survived, so it counts as neither. */
export function startWriter(host: string, port: number): Writer {
  const acknowledged: string[] = [];
  const waiting: { at: number; resolve: () => void }[] = [];
  let isStopping = false;
  let client = connect(host, port);
  const loop = (async () => {
    for (let n = 0; !isStopping; n++) {
      const key = `key-${n}`;
      try {
        await client.set(key, `value-${n}`);
        acknowledged.push(key);
        while (waiting[0] && waiting[0].at <= acknowledged.length) waiting.shift()?.resolve();
        await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
      } catch {
        client.disconnect();
        await new Promise((resolve) => setTimeout(resolve, 20));
        client = connect(host, port);
      }
    }
  })();
  return {
    acknowledged,
    more: (count) => new Promise((resolve) => void waiting.push({ at: acknowledged.length + count, resolve })),
    async stop() {
      isStopping = true;
      await loop;
      client.disconnect();
    },
  };
}

/** Never repeats a command by itself, because a repeated write would hide a lost one. */
export function connect(host: string, port: number, timeoutMs = 2000): Redis {
  const client = new Redis({
    host,
    port,
    maxRetriesPerRequest: 0,
    retryStrategy: null,
    autoResendUnfulfilledCommands: false,
    commandTimeout: timeoutMs,
    connectTimeout: timeoutMs,
  } as never);
  client.on("error", () => {});
  return client;
}

/** The keys that cannot be read back with their values. */
export async function lost(host: string, port: number, keys: readonly string[]): Promise<string[]> {
  const client = connect(host, port, 30_000);
  try {
    const missing: string[] = [];
    for (let from = 0; from < keys.length; from += 500) {
      const part = keys.slice(from, from + 500);
      const values = await client.mget(part);
      missing.push(...part.filter((key, n) => values[n] !== key.replace("key", "value")));
    }
    return missing;
  } finally {
    client.disconnect();
  }
}
