/**
 * Bitcoin Core, with which the sync is compared. Its program is built or installed outside this tree, and named by the
 * variable BITCOIN_CORE.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "@coracle/testing";
import { callRpc } from "../../systems/blockchain/dist/cli/rpc-client.js";
import { until } from "./ours.ts";

/** The path of its `bitcoind`. Undefined if there is none. */
export function findCore(): string | undefined {
  const path = process.env.BITCOIN_CORE;
  if (path !== undefined && !existsSync(path)) throw new TypeError(`BITCOIN_CORE names ${path}, which does not exist`);
  return path;
}

export const MISSING_CORE =
  "**Bitcoin Core is missing here, so the sync is not compared with it.** Name its `bitcoind` in `BITCOIN_CORE`.";

export class CoreNode {
  readonly port: number;
  readonly #dir: string;
  readonly #rpcPort: number;
  readonly #process: ChildProcess;

  private constructor(program: string, dir: string, port: number, rpcPort: number) {
    this.port = port;
    this.#dir = dir;
    this.#rpcPort = rpcPort;
    const flags = [`-datadir=${dir}`, "-regtest", `-bind=127.0.0.1:${port}`, `-rpcport=${rpcPort}`, "-listenonion=0"];
    // On regtest alone, it checks its whole index after each block. That would be most of its time.
    flags.push("-checkblockindex=0", "-checkmempool=0");
    // Ours has no more threads for scripts either.
    this.#process = spawn(program, [...flags, "-par=2", "-disablewallet", "-printtoconsole=0"], { stdio: "inherit" });
  }

  /** Resolves once the node answers. */
  static async start(program: string, dir: string): Promise<CoreNode> {
    mkdirSync(dir, { recursive: true });
    const node = new CoreNode(program, dir, await freePort(), await freePort());
    await until(() => {
      if (node.#process.exitCode !== null) throw new TypeError("Bitcoin Core ended");
      return node.height().then(
        () => true,
        () => false,
      );
    }, "an answer of Bitcoin Core");
    return node;
  }

  async rpc(method: string, ...params: readonly unknown[]): Promise<unknown> {
    const credentials = readFileSync(join(this.#dir, "regtest", ".cookie"), "utf8");
    return callRpc({ host: "127.0.0.1", port: this.#rpcPort, credentials }, method, params);
  }

  async height(): Promise<number> {
    return (await this.rpc("getblockcount")) as number;
  }

  get pid(): number {
    return this.#process.pid as number;
  }

  get rssBytes(): number {
    const [, kib = "0"] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${this.pid}/status`, "utf8")) ?? [];
    return Number(kib) * 1024;
  }

  async stop(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    const ended = once(this.#process, "exit");
    this.#process.kill("SIGTERM");
    await ended;
  }
}
