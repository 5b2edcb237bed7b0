/**
 * Tests the project's main purpose as a user would: start kvstore, use it, kill its leader, and find all data again.
 */
import { readdir, readFile } from "node:fs/promises";
import { poll, program } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Summary } from "../../src/status/summary.ts";
import { type TakenPort, takePort, typeHints, typeHintsByContext } from "./hints.ts";
import { type Installation, install } from "./installation.ts";
import { lost, startWriter } from "./writer.ts";

const kubectl = program("kubectl");
const redisCli = program("redis-cli");

let coracle: Installation;
let summary: Summary;
let taken: TakenPort;
beforeAll(async () => {
  taken = await takePort(5555);
  coracle = await install();
  summary = JSON.parse(await coracle.ok("coracle up kvstore --json", { timeoutMs: 300_000 }));
});
afterAll(async () => {
  taken?.release();
  await coracle?.remove();
});

const status = async (): Promise<Summary> => JSON.parse(await coracle.ok("coracle status kvstore --json"));
const leader = (of: Summary): string | undefined => of.pods.find(({ role }) => role === "master")?.name;

/** The load balancer's address. It works even if another program uses 127.0.0.1:5555 on this machine. */
const balancer = async (): Promise<string> =>
  (
    await coracle.ok("kubectl get svc -n kvstore kvstore-master -o jsonpath='{.status.loadBalancer.ingress[0].ip}'")
  ).trim();

/**
 * Kills the server's process with SIGKILL from inside the pod, where its process id is valid at every isolation level.
 */
async function killServer(pod: string): Promise<void> {
  const { pid } = JSON.parse(await coracle.ok(`kubectl exec -n kvstore ${pod} -c kvstore -- kvstore status --json`));
  // The kill may also end the exec command itself, so ignore its exit code.
  await coracle.sh(`kubectl exec -n kvstore ${pod} -c kvstore -- kill -9 ${pid}`);
}

/** The processes that have this installation in their environment. */
async function processesOf({ home }: Installation): Promise<string[]> {
  const ids = (await readdir("/proc")).filter((name) => /^\d+$/.test(name));
  const belongs = async (id: string): Promise<boolean> =>
    (await readFile(`/proc/${id}/environ`, "utf8").catch(() => "")).includes(home);
  const own = await Promise.all(ids.map(async (id) => ((await belongs(id)) ? id : undefined)));
  return own.filter((id) => id !== undefined);
}

describe("coracle up kvstore", () => {
  it("ends with three ready pods, one of them the leader", () => {
    expect(summary.ready).toBe(3);
    expect(summary.pods.map(({ name }) => name)).toEqual(["kvstore-0", "kvstore-1", "kvstore-2"]);
    expect(summary.pods.filter(({ role }) => role === "master")).toHaveLength(1);
    expect(summary.addresses).toContainEqual(expect.objectContaining({ service: "kvstore-master", port: 5555 }));
    expect(summary.tryNext).toHaveLength(3);
  });

  it("changes nothing when it is run again", async () => {
    const again: Summary = JSON.parse(await coracle.ok("coracle up kvstore --json"));
    expect(again.pods.map(({ name, restarts }) => [name, restarts])).toEqual(summary.pods.map(({ name }) => [name, 0]));
  });

  it("serves the kvstore command and redis-cli", async () => {
    const host = await balancer();
    expect(await coracle.ok(`kvstore --host ${host} put testkey testvalue`)).toMatch(/OK/);
    expect((await coracle.ok(`kvstore --host ${host} read testkey`)).trim()).toBe("testvalue");
    if (redisCli) expect((await coracle.ok(`redis-cli -h ${host} -p 5555 GET testkey`)).trim()).toBe("testvalue");
  });
});

describe.runIf(kubectl)("the commands that coracle suggests", () => {
  it("reach the system when typed unchanged, even if another program has its port on 127.0.0.1", async () => {
    expect(await typeHints(coracle, "kvstore")).toMatch(/^OK$/m);
    expect((await coracle.ok(`kvstore --host ${await balancer()} read hello`)).trim()).toBe("world");
    await poll(status, ({ ready }) => ready === 3);
    expect(await typeHintsByContext(coracle, "kvstore")).toMatch(/^OK$/m);
    await poll(status, ({ ready, pods }) => ready === 3 && pods.some(({ role }) => role === "master"));
    expect(taken.strayed()).toBe(0);
  });

  it("let kvstore connect without flags after coracle env, and respect --port and CORACLE_HOME", async () => {
    const shell = `eval "$(coracle env)" && `;
    expect(await coracle.ok(`${shell} kvstore put prepared shell && kvstore read prepared`)).toBe("OK\nshell\n");
    // If the user names a server, only that one is asked.
    expect((await coracle.sh(`${shell} kvstore --port 1 read prepared`)).output).toContain("127.0.0.1:1");
    const elsewhere = await coracle.sh(`${shell} CORACLE_HOME='${coracle.home}/none' kvstore put prepared elsewhere`);
    expect(elsewhere).toMatchObject({ code: 3, output: expect.stringContaining("No cluster runs here.") });
    expect(taken.strayed()).toBe(0);
  });
});

describe.runIf(kubectl)("failover", () => {
  it.each([
    ["a killed leader process", killServer],
    ["a deleted leader pod", async (pod: string) => void (await coracle.ok(`kubectl delete pod -n kvstore ${pod}`))],
    [
      "a leader pod deleted without grace",
      async (pod: string) => void (await coracle.ok(`kubectl delete pod -n kvstore ${pod} --grace-period=0 --force`)),
    ],
  ])("survives %s: exactly one pod leads, and no acknowledged write is lost", async (_, strike) => {
    const host = await balancer();
    const old = leader(await status()) as string;
    const writer = startWriter(host, 5555);
    await writer.more(200);
    await strike(old);
    await writer.more(200);
    await writer.stop();
    const after = await poll(status, (now) => now.ready === 3 && leader(now) !== undefined, 60_000);
    expect(after.pods.filter(({ role }) => role === "master")).toHaveLength(1);
    expect(await lost(host, 5555, writer.acknowledged)).toEqual([]);
  });

  it("keeps its data after the whole cluster was stopped and started", async () => {
    const host = await balancer();
    await coracle.ok(`kvstore --host ${host} put stays here`);
    await coracle.ok("coracle cluster stop");
    expect((await coracle.sh("coracle cluster status")).code).toBe(3);
    await coracle.ok("coracle up kvstore");
    expect((await coracle.ok(`kvstore --host ${await balancer()} read stays`)).trim()).toBe("here");
  });
});

describe("coracle down kvstore", () => {
  it("stops the pods and keeps the data, which the next coracle up serves again", async () => {
    await coracle.ok(`kvstore --host ${await balancer()} put kept data`);
    await coracle.ok("coracle down kvstore");
    expect(JSON.parse(await coracle.ok("coracle status --json"))).toEqual([]);
    await coracle.ok("coracle up kvstore");
    expect((await coracle.ok(`kvstore --host ${await balancer()} read kept`)).trim()).toBe("data");
  });

  it("leaves no process behind when the cluster is deleted", async () => {
    expect(await processesOf(coracle)).not.toEqual([]);
    await coracle.ok("coracle cluster delete --yes");
    expect(await processesOf(coracle)).toEqual([]);
  });
});
