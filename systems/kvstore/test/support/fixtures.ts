/** Servers, clients and folders that end with their test or their file. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { afterAll, afterEach, beforeAll, beforeEach, onTestFinished } from "vitest";
import { type RedisServer, startRedis74 } from "./redis-server.ts";
import { type SoloServer, startSolo } from "./solo-server.ts";

/** The folder is removed after everything that the test starts later has ended. */
export function tempDir(): string {
  const dir = mkdtempSync(join(tmpdir(), "kvstore-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

/** One server for all tests of a file or suite. The object is empty until the first hook has run. */
function shared<T extends AsyncDisposable>(start: () => Promise<T>): T {
  const server = {} as T;
  beforeAll(async () => void Object.assign(server, await start()));
  afterAll(() => server[Symbol.asyncDispose]());
  return server;
}

export const sharedSolo = (...options: Parameters<typeof startSolo>): SoloServer => shared(() => startSolo(...options));

export const sharedRedis74 = (): RedisServer => shared(startRedis74);

/** Like `sharedSolo`, with a new server for each test. */
export function soloPerTest(...options: Parameters<typeof startSolo>): SoloServer {
  const solo = {} as SoloServer;
  beforeEach(async () => void Object.assign(solo, await startSolo(...options)));
  afterEach(() => solo[Symbol.asyncDispose]());
  return solo;
}

/** An ioredis client that never connects again. */
export function redisClient(port: number): Redis {
  const client = new Redis({ port, retryStrategy: () => null, maxRetriesPerRequest: 0 }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}
