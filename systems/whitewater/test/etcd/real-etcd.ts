/** Runs a real etcd of one member on loopback, in a folder of its own. */
import { spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort, poll } from "@coracle/testing";
import { etcdctlOutput } from "./etcdctl.ts";
import { RawClient } from "./testing.ts";

export interface RealEtcd {
  readonly port: number;
  /** `look` is called with the data folder after etcd has ended and before the folder is removed. */
  stop(look?: (dir: string) => Promise<void>): Promise<void>;
}

/** `snapshot` is a file to start with. */
export async function startEtcd(path: string, snapshot?: string, flags: readonly string[] = []): Promise<RealEtcd> {
  const home = await mkdtemp(join(tmpdir(), "real-etcd-"));
  const dir = join(home, "data");
  const [port, peerPort] = [await freePort(), await freePort()];
  const member = ["--name=m", `--data-dir=${dir}`, `--initial-cluster=m=http://127.0.0.1:${peerPort}`];
  if (snapshot !== undefined) {
    const where = [...member, `--initial-advertise-peer-urls=http://127.0.0.1:${peerPort}`];
    await etcdctlOutput("snapshot", "restore", snapshot, ...where);
  }
  const urls = (kind: string, at: number): string[] => [
    `--listen-${kind}-urls=http://127.0.0.1:${at}`,
    `--${kind === "peer" ? "initial-advertise-peer" : "advertise-client"}-urls=http://127.0.0.1:${at}`,
  ];
  const argv = [...member, ...urls("client", port), ...urls("peer", peerPort), ...flags];
  const child = spawn(path, argv, { stdio: "ignore" });
  const ended = new Promise<void>((resolve) => child.once("exit", () => resolve()));
  await untilServing(port);
  return {
    port,
    async stop(look) {
      child.kill("SIGTERM");
      await ended;
      await look?.(dir);
      await rm(home, { recursive: true, force: true });
    },
  };
}

const unavailable = 14;

async function untilServing(port: number): Promise<void> {
  const client = new RawClient(port);
  const ask = () => client.call("KV/Range", { key: Buffer.from("a") });
  // A refusal is an answer too, because etcd may have users.
  await poll(ask, (outcome) => "ok" in outcome || outcome.code !== unavailable).finally(() => client.close());
}
