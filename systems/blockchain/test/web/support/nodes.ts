/** Runs real nodes in processes and folders of their own. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { freePort, ownProgram, until } from "@coracle/testing";
import { onTestFinished } from "vitest";
import { newTempDir } from "../../support/temp-dir.ts";
import { adminKey, walletKey } from "./server.ts";

const program = ownProgram("systems/blockchain/bin/blockchain.js");

export interface NodeProcess {
  /** The address on which a webserver listens. */
  readonly host: string | undefined;
  readonly p2pPort: number;
  /** Undefined for a miner. */
  readonly url: string | undefined;
  /** Stops the node before the test ends. */
  stop(): Promise<void>;
}

export interface NodeOptions {
  /** By default a new folder, which is removed after the test. */
  readonly dir?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly peers?: readonly NodeProcess[];
}

/** Starts a node that is stopped by SIGTERM after the test. */
export async function startNode({ env = {}, peers = [], ...options }: NodeOptions): Promise<NodeProcess> {
  const dir = options.dir ?? (await newTempDir());
  const p2pPort = await freePort();
  const child = spawn(process.execPath, [program, "node"], {
    cwd: dir,
    stdio: ["ignore", "pipe", "inherit"],
    env: {
      PATH: process.env.PATH ?? "",
      BLOCKCHAIN_NETWORK: "regtest",
      NODE_ADDR: `127.0.0.1:${p2pPort}`,
      NODE_CONNECT_NODES: peers.map((peer) => `127.0.0.1:${peer.p2pPort}`).join(",") || "local",
      WEB_HOST: "127.0.0.1",
      WEB_PORT: "0",
      HEALTH_PORT: "0",
      RPC_PORT: "0",
      VERIFICATION_THREADS: "1",
      BITCOIN_API_ADMIN_KEY: adminKey,
      BITCOIN_API_WALLET_KEY: walletKey,
      ...env,
    },
  });
  onTestFinished(() => stop(child));
  const log = linesOf(child);
  await until(() => child.exitCode !== null || log.some(({ msg }) => msg === "node started"));
  if (child.exitCode !== null) throw new TypeError(`the node ended with ${child.exitCode}: ${JSON.stringify(log)}`);
  const { port, host } = log.find(({ msg }) => msg === "the web is served") ?? {};
  return { p2pPort, host, url: port === undefined ? undefined : `http://127.0.0.1:${port}`, stop: () => stop(child) };
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill("SIGTERM");
  const hard = setTimeout(() => child.kill("SIGKILL"), 10_000);
  await once(child, "exit");
  clearTimeout(hard);
}

interface Line {
  readonly msg?: string;
  readonly port?: number;
  readonly host?: string;
}

function linesOf(child: ChildProcess): Line[] {
  const lines: Line[] = [];
  let rest = "";
  child.stdout?.on("data", (data) => {
    const parts = (rest + data).split("\n");
    rest = parts.pop() ?? "";
    lines.push(...parts.filter((part) => part.startsWith("{")).map((part) => JSON.parse(part) as Line));
  });
  return lines;
}

/** Resolves with the answer's `data`. Throws if the request was refused. */
export async function ask<T>(node: NodeProcess, path: string, body?: unknown): Promise<T> {
  const response = await fetch(`${node.url}${path}`, {
    method: body === undefined ? "GET" : "POST",
    headers: { "x-api-key": adminKey, ...(body !== undefined && { "content-type": "application/json" }) },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  const answer = (await response.json()) as { readonly success: boolean; readonly data: T; readonly error: string };
  if (!answer.success) throw new TypeError(`${path}: ${answer.error}`);
  return answer.data;
}
