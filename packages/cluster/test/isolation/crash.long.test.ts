/**
 * Kills the cluster's process repeatedly while objects are written. Acknowledged writes must survive, and pods must
 * continue to serve.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { request as httpRequest } from "node:http";
import { Agent, request } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { json, text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import type { Pod } from "kubernetes-types/core/v1.js";
import { afterEach, describe, expect, it } from "vitest";
import { programNameOf, tryReadFile } from "../../src/kubelet/host-files.ts";
import { allPids } from "../../src/kubelet/process/proc.ts";
import { endLeftPods } from "../../src/left-pods.ts";
import { isolationLevels } from "../kubelet/cluster-fixture.ts";

const script = fileURLToPath(new URL("./cluster-process.mjs", import.meta.url));
const rounds = 4;
const writers = 8;
const limitMs = 120_000;
/** Do not use the first free network, because tests that run at the same time could take it between two rounds. */
const net = 60 + (process.pid % 40);
/** An argument that identifies the pods' processes. */
const mark = String(1_000_000 + process.pid);

interface Running {
  readonly child: ChildProcess;
  readonly url: string;
  readonly agent: Agent;
  readonly adminToken: string;
}

const children: ChildProcess[] = [];
afterEach(() => {
  for (const child of children.splice(0)) child.kill("SIGKILL");
  for (const pid of podProcesses()) process.kill(pid, "SIGKILL");
});

async function start(dir: string, level: string): Promise<Running> {
  const child = spawn(process.execPath, [script, dir, level, String(net)], { stdio: ["ignore", "pipe", "inherit"] });
  children.push(child);
  const output = createInterface(child.stdout as NodeJS.ReadableStream);
  const [line] = (await Promise.race([once(output, "line"), once(output, "close")])) as [string?];
  if (line === undefined) expect.fail("the cluster did not start; see above why");
  const { url, caPem, adminToken } = JSON.parse(line) as { url: string; caPem: string; adminToken: string };
  return { child, url, adminToken, agent: new Agent({ ca: caPem, keepAlive: true }) };
}

interface Answer<T> {
  readonly status: number;
  readonly body: T;
}

async function call<T>(
  { url, agent, adminToken }: Running,
  method: string,
  path: string,
  object?: unknown,
): Promise<Answer<T>> {
  const headers = { authorization: `Bearer ${adminToken}`, "content-type": "application/json" };
  const outgoing = request(`${url}/api/v1/namespaces/default/${path}`, { method, agent, headers });
  outgoing.on("error", () => undefined); // after the response has begun, reading it fails instead
  const [response] = await once(outgoing.end(object && JSON.stringify(object)), "response");
  return { status: response.statusCode, body: (await json(response)) as T };
}

/** Writes until the connection breaks, which must happen. Adds the names of acknowledged objects. */
async function write(cluster: Running, prefix: string, acknowledged: Set<string>, onWrite: () => void): Promise<void> {
  for (let count = 0; ; count++) {
    const name = `${prefix}-${count}`;
    const object = { metadata: { name }, data: { name } };
    const answer = await call(cluster, "POST", "configmaps", object).catch(() => undefined);
    if (answer === undefined) return;
    expect(answer.status).toBe(201);
    acknowledged.add(name);
    onWrite();
  }
}

/** Kills the cluster while `writers` clients write. */
async function crash(cluster: Running, round: number, acknowledged: Set<string>): Promise<void> {
  const exited = once(cluster.child, "exit");
  let left = 25 + round * 40;
  const onWrite = (): void => {
    if (--left === 0) cluster.child.kill("SIGKILL");
  };
  const names = Array.from({ length: writers }, (_, writer) => `r${round}-w${writer}`);
  await Promise.all([...names.map((prefix) => write(cluster, prefix, acknowledged, onWrite)), exited]);
  cluster.agent.destroy();
}

/** The processes of the pods, as the machine sees them. */
const podProcesses = (): number[] =>
  allPids().filter((pid) =>
    argumentsOf(pid).some((each, at, all) => each === mark && /sleep$/.test(all[at - 1] ?? "")),
  );

const argumentsOf = (pid: number): string[] => tryReadFile(`/proc/${pid}/cmdline`)?.split("\0") ?? [];

/** Count only the program itself: unshare and the shim also have its arguments among theirs. */
const programs = (): number[] => podProcesses().filter((pid) => /^(sleep|busybox)$/.test(programNameOf(pid)));

const containers = (...command: string[]) => [{ name: "main", image: "busybox", command }];
const metadata = (name: string) => ({ name, namespace: "default" });
const sleeper = (name: string) => ({ metadata: metadata(name), spec: { containers: containers("sleep", mark) } });
const server = {
  metadata: metadata("server"),
  spec: { containers: [{ name: "main", image: "hashicorp/http-echo", args: ["-text=still here"] }] },
};

async function get(url: string): Promise<string> {
  const [response] = await once(
    httpRequest(url, { agent: false })
      .on("error", () => undefined)
      .end(),
    "response",
  );
  return text(response);
}

async function end({ child, agent }: Running, signal: NodeJS.Signals): Promise<void> {
  child.kill(signal);
  await once(child, "exit");
  agent.destroy();
}

describe.each(isolationLevels)("a cluster that is killed, with isolation %s", (level) => {
  it("loses no acknowledged write and no pod", { timeout: limitMs }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "coracle-crash-"));
    const acknowledged = new Set<string>();
    let cluster = await start(dir, level);
    for (const pod of [sleeper("one"), sleeper("two"), server]) await call(cluster, "POST", "pods", pod);
    const read = async (name: string) => (await call<Pod>(cluster, "GET", `pods/${name}`)).body;
    const address = async () => (await read("server")).status?.podIP ?? "";
    await expect.poll(() => programs().length, { timeout: 20_000 }).toBe(2);
    await expect
      .poll(async () => await get(`http://${await address()}:5678/`), { timeout: 20_000 })
      .toBe("still here\n");
    const [before, serverIp] = [programs().sort(), await address()];
    for (let round = 0; round < rounds; round++) {
      await crash(cluster, round, acknowledged);
      expect(await get(`http://${serverIp}:5678/`)).toBe("still here\n");
      cluster = await start(dir, level);
      const list = await call<{ items: { metadata: { name: string } }[] }>(cluster, "GET", "configmaps");
      const present = new Set(list.body.items.map((each) => each.metadata.name));
      expect([...acknowledged].filter((name) => !present.has(name))).toEqual([]);
      expect(programs().sort()).toEqual(before);
      expect(await get(`http://${serverIp}:5678/`)).toBe("still here\n");
    }
    expect(acknowledged.size).toBeGreaterThan(25 * rounds);
    expect((await read("one")).status?.containerStatuses?.[0]).toMatchObject({ restartCount: 0, ready: true });
    await call(cluster, "DELETE", "pods/one?gracePeriodSeconds=0");
    await expect.poll(() => programs().length, { timeout: 20_000 }).toBe(1);
    await end(cluster, "SIGTERM");
    expect(programs()).toEqual([]);
    rmSync(dir, { recursive: true });
    expect(existsSync(dir)).toBe(false);
  });

  it("leaves pods that can be killed without starting another cluster", { timeout: limitMs }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "coracle-crash-"));
    const cluster = await start(dir, level);
    await Promise.all(["a", "b", "c"].map((name) => call(cluster, "POST", "pods", sleeper(name))));
    await expect.poll(() => programs().length).toBe(3);
    expect(await endLeftPods(dir)).toBe("in-use");
    expect(programs()).toHaveLength(3);
    await end(cluster, "SIGKILL");
    expect(programs()).toHaveLength(3);
    expect(await endLeftPods(dir)).toBe(3);
    expect(podProcesses()).toEqual([]);
    expect(await endLeftPods(dir)).toBe(0);
    rmSync(dir, { recursive: true });
  });

  it("while pods are starting leaves no duplicate or orphaned process after a restart", {
    timeout: limitMs,
  }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "coracle-crash-"));
    let cluster = await start(dir, level);
    const names = ["a", "b", "c", "d", "e", "f"];
    await Promise.all(names.map((name) => call(cluster, "POST", "pods", sleeper(name))));
    await expect.poll(() => programs().length, { interval: 1, timeout: 20_000 }).toBeGreaterThan(0);
    await end(cluster, "SIGKILL");
    cluster = await start(dir, level);
    const isRunning = async () => {
      const { body } = await call<{ items: Pod[] }>(cluster, "GET", "pods");
      return body.items.filter(({ status }) => status?.containerStatuses?.[0]?.ready).length;
    };
    await expect.poll(isRunning, { timeout: 30_000 }).toBe(names.length);
    // A container is ready as soon as its shim may start the program.
    await expect.poll(() => programs().length).toBeGreaterThanOrEqual(names.length);
    expect(programs().length).toBe(names.length);
    await end(cluster, "SIGTERM");
    expect(programs()).toEqual([]);
    rmSync(dir, { recursive: true });
  });
});
