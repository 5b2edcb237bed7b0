/** Runs bcoin, another implementation of Bitcoin, if it is on the PATH (`npm install -g --ignore-scripts bcoin`). */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { realpathSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { freePort } from "@coracle/testing";

/**
 * `--ignore-scripts` doesn't build bcoin's native parts. In memory it needs none of them, but it tries to load this
 * one.
 */
const PRELOAD = `const Module = require("node:module");
const load = Module._load;
Module._load = function (request, ...rest) { return request === "leveldown" ? class {} : load.call(this, request, ...rest); };`;

export class Bcoin {
  readonly port: number;
  readonly #process: ChildProcess;
  readonly #http: number;
  readonly #wallet: number;
  readonly #dir: string;

  private constructor(process_: ChildProcess, ports: readonly number[], dir: string) {
    this.#process = process_;
    [this.port, this.#http, this.#wallet] = ports as [number, number, number];
    this.#dir = dir;
  }

  /** `path` is the path of bcoin's command. */
  static async start(path: string): Promise<Bcoin> {
    const dir = await mkdtemp(join(tmpdir(), "bcoin-"));
    const preload = join(dir, "preload.cjs");
    await writeFile(preload, PRELOAD);
    const ports = [await freePort(), await freePort(), await freePort()];
    const flags = {
      network: "regtest",
      memory: "true",
      prefix: dir,
      listen: "true",
      host: "127.0.0.1",
      port: ports[0],
      "http-host": "127.0.0.1",
      "http-port": ports[1],
      "wallet-http-host": "127.0.0.1",
      "wallet-http-port": ports[2],
      "no-auth": "true",
      "wallet-no-auth": "true",
      workers: "false",
      "log-level": "none",
      // Nobody listens at this seed, so bcoin only dials the peers that tests name.
      seeds: "127.0.0.1:1",
    };
    const node = join(dirname(realpathSync(path)), "node");
    const child = spawn(
      process.execPath,
      ["-r", preload, node, ...Object.entries(flags).flatMap(([name, value]) => [`--${name}`, String(value)])],
      { env: { ...process.env, NODE_BACKEND: "js", BCOIN_NETWORK: "regtest" }, stdio: "ignore" },
    );
    const bcoin = new Bcoin(child, ports, dir);
    for (let i = 0; ; i++) {
      try {
        await bcoin.rpc("getblockcount");
        return bcoin;
      } catch (error) {
        if (i > 300 || child.exitCode !== null) {
          await bcoin.stop();
          throw error;
        }
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
    }
  }

  rpc<T>(method: string, ...params: readonly unknown[]): Promise<T> {
    return call<T>(this.#http, method, params);
  }

  wallet<T>(method: string, ...params: readonly unknown[]): Promise<T> {
    return call<T>(this.#wallet, method, params);
  }

  async stop(): Promise<void> {
    if (this.#process.exitCode === null) {
      this.#process.kill("SIGKILL");
      await once(this.#process, "exit");
    }
    await rm(this.#dir, { recursive: true, force: true });
  }
}

async function call<T>(port: number, method: string, params: readonly unknown[]): Promise<T> {
  const response = await fetch(`http://127.0.0.1:${port}/`, {
    method: "POST",
    body: JSON.stringify({ method, params }),
  });
  const { result, error } = (await response.json()) as { result: T; error: { message: string } | null };
  if (error) throw new Error(`${method}: ${error.message}`);
  return result;
}
