/** A real `bitcoind` on regtest, such as Bitcoin Core or Bitcoin Knots. It dials nobody unless it is told to. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { freePort } from "./ports.ts";
import { until } from "./wait.ts";

const OFFLINE = ["-regtest", "-connect=0", "-listen=1", "-dnsseed=0", "-natpmp=0", "-listenonion=0"];

/** Whether BITCOIND names the program. CI has none, so unlike with `programIn`, these tests may always skip. */
export function hasBitcoind(): boolean {
  if (!process.env.BITCOIND) console.warn("SKIPPED: a real Bitcoin node: BITCOIND does not name it");
  return Boolean(process.env.BITCOIND);
}

/** It has the main network's relay policy, and otherwise its defaults. */
export async function startBitcoind(flags: readonly string[] = []) {
  const program = process.env.BITCOIND as string;
  const dir = await mkdtemp(join(tmpdir(), "bitcoind-"));
  const [port, rpcPort] = [await freePort(), await freePort()];
  const [url, cookieFile] = [`http://127.0.0.1:${rpcPort}`, join(dir, "regtest", ".cookie")];
  const isKnots = (await promisify(execFile)(program, [`-datadir=${dir}`, "-version"])).stdout.includes("Knots");
  const policy = ["-acceptnonstdtxn=0", ...(isKnots ? ["-corepolicy=1"] : [])];
  const own = [`-datadir=${dir}`, `-bind=127.0.0.1:${port}`, `-rpcport=${rpcPort}`];
  const child = spawn(program, [...OFFLINE, ...policy, ...own, ...flags], { stdio: ["ignore", "ignore", "inherit"] });
  const ended = once(child, "exit");

  async function call(method: string, ...params: unknown[]): Promise<unknown> {
    const headers = { authorization: `Basic ${await readFile(cookieFile, "base64")}` };
    const response = await fetch(url, { method: "POST", headers, body: JSON.stringify({ id: 1, method, params }) });
    const { result, error } = (await response.json()) as { result: unknown; error?: { message: string } };
    if (error) throw new TypeError(`${method}: ${error.message}`);
    return result;
  }

  async function stop(): Promise<void> {
    child.kill("SIGKILL");
    await ended;
    await rm(dir, { recursive: true, force: true });
  }

  async function isUp(): Promise<boolean> {
    if (child.exitCode !== null) throw new TypeError(`bitcoind ended with ${child.exitCode}`);
    return (await call("getblockcount").catch(() => undefined)) !== undefined;
  }

  await until(isUp, "bitcoind", 60_000).catch((error: unknown) => stop().then(() => Promise.reject(error)));
  return { url, cookieFile, peerAddress: `127.0.0.1:${port}`, isKnots, call, stop };
}
