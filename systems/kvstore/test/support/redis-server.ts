/** Runs a real Redis on a free loopback port. It saves nothing to disk. */
import { spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort, programIn } from "@coracle/testing";

export interface RedisServer extends AsyncDisposable {
  readonly port: number;
}

/** The version whose answers kvstore gives. Others differ in error texts, numbers and more. */
export const redis74 = (): string | undefined => programIn("REDIS_7_4", "redis-server 7.4");

export const startRedis74 = (...flags: string[]): Promise<RedisServer> => start(redis74() as string, flags);

/** Whichever version is on the PATH. */
export const startRedis = (...flags: string[]): Promise<RedisServer> => start("redis-server", flags);

async function start(path: string, flags: readonly string[]): Promise<RedisServer> {
  const port = await freePort();
  const dir = await mkdtemp(join(tmpdir(), "kvstore-redis-"));
  const child = spawn(path, [...["--port", String(port), "--bind", "127.0.0.1", "--save", "", "--dir", dir], ...flags]);
  await new Promise<void>((resolve) => {
    child.stdout.on("data", (text) => String(text).includes("Ready to accept") && resolve());
  });
  const stop = async (): Promise<void> => {
    const ended = new Promise((resolve) => child.once("exit", resolve));
    child.kill();
    await ended;
    await rm(dir, { recursive: true });
  };
  return { port, [Symbol.asyncDispose]: stop };
}

/** For tests of dumps, with any version or Valkey. Its timer is faster, since a dump and the shutdown both wait for it. */
export const startRedisAt = (path: string, ...flags: string[]): Promise<RedisServer> =>
  start(path, ["--hz", "100", ...flags]);
