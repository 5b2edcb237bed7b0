/** A regtest node in a process of its own. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { IntegrityReport } from "@coracle/base/integrity";
import { eventually, freePort, ownProgram } from "@coracle/testing";
import { onTestFinished } from "vitest";
import { callRpc } from "../../src/cli/rpc-client.ts";
import { newTempDir } from "./temp-dir.ts";

export const WAIT_MS = 45_000;

export type NodeProcess = Awaited<ReturnType<typeof nodeProcess>>;

/** It is not started yet, and is killed after the test. */
export async function nodeProcess() {
  const dir = await newTempDir();
  const ports = { p2p: await freePort(), rpc: await freePort(), health: await freePort(), web: await freePort() };
  let child: ChildProcess | undefined;
  let closed: Promise<unknown> | undefined;
  const health = (path: string, method = "GET") => fetch(`http://127.0.0.1:${ports.health}${path}`, { method });
  const node = {
    dir,
    ports,
    health,
    address: `127.0.0.1:${ports.p2p}`,
    chainDir: join(dir, "data/blocks/chain"),
    walletFile: join(dir, "wallets/wallets.dat"),
    env: {} as Record<string, string>,
    log: "",
    hasEnded: () => child.exitCode !== null || child.signalCode !== null,
    start(): void {
      const flags = [
        "--network=regtest",
        `--node-addr=${node.address}`,
        `--rpc-port=${ports.rpc}`,
        `--health-port=${ports.health}`,
        `--web-port=${ports.web}`,
        "--verification-threads=1",
      ];
      const program = ownProgram("systems/blockchain/bin/blockchain.js");
      child = spawn(process.execPath, [program, "node", ...flags], { cwd: dir, env: node.env });
      closed = once(child, "close");
      for (const output of [child.stdout, child.stderr]) output.on("data", (text) => (node.log += text));
    },
    async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
      child?.kill(signal);
      await closed;
    },
    async call(method: string, ...params: unknown[]) {
      const credentials = readFileSync(join(dir, "data/blocks/.cookie"), "utf8");
      return callRpc({ host: "127.0.0.1", port: ports.rpc, credentials }, method, params);
    },
    reaches: (height: number) =>
      eventually(
        () => node.call("getblockcount"),
        (count) => count === height,
        WAIT_MS,
      ),
    report: async () => (await (await health("/integrity")).json()) as IntegrityReport,
    /** Resolves with the report after a complete check. */
    async verify(): Promise<IntegrityReport> {
      const { check } = await (await health("/integrity/verify", "POST")).json();
      await eventually(
        async () => node.hasEnded() || (await node.report()).lastCheck?.number >= check,
        Boolean,
        WAIT_MS,
      );
      return node.report();
    },
  };
  onTestFinished(() => node.stop("SIGKILL"));
  return node;
}
