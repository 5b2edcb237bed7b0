/**
 * Injects every fault once into a kvstore under load. Then does a switchover, a backup and a restore, as an operator
 * would.
 */
import { cp, mkdtemp, open, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { DrillReport } from "@coracle/drill";
import { poll, program, root } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Summary } from "../../src/status/summary.ts";
import { type Installation, install } from "./installation.ts";
import { lost, startWriter } from "./writer.ts";

/**
 * As short as possible on a machine that also runs other tests. A member that gets no CPU time for this long
 * rightly loses its term.
 */
const LEASE_TTL_SECONDS = 5;
const redisCli = program("redis-cli");

let coracle: Installation;
let work: string;
beforeAll(async () => {
  work = await mkdtemp(join(tmpdir(), "coracle-drill-"));
  coracle = await install();
  // Use a short Lease, so that faults that are only noticed by silence take less time. Let replicas answer with old data,
  // which breaks no promise, and must not look as if it did.
  const manifests = join(work, "k8s");
  await cp(join(root, "systems/kvstore/k8s"), manifests, { recursive: true });
  const file = join(manifests, "configmap.yaml");
  let text = await readFile(file, "utf8");
  for (const [usual, wanted] of [
    ['LEASE_TTL_SECONDS: "15"', `LEASE_TTL_SECONDS: "${LEASE_TTL_SECONDS}"`],
    ['READ_FROM_REPLICA: "never"', 'READ_FROM_REPLICA: "stale"'],
  ] as const) {
    expect(text).toContain(usual);
    text = text.replace(usual, wanted);
  }
  await writeFile(file, text);
  await coracle.ok(`coracle up ${manifests} --json`, { timeoutMs: 300_000 });
});
afterAll(async () => {
  await coracle?.remove();
  await rm(work, { recursive: true, force: true });
});

const status = async (): Promise<Summary> => JSON.parse(await coracle.ok("coracle status kvstore --json"));
const leader = ({ pods }: Summary) => pods.find(({ role }) => role === "master");
const settled = (): Promise<Summary> =>
  poll(status, (now) => now.ready === now.pods.length && leader(now) !== undefined, 60_000);
const address = async (): Promise<string> => leader(await settled())?.address ?? "";

/** Longer than the Lease lasts, so that a leader that doesn't notice its loss would still serve. */
const LONG_SECONDS = LEASE_TTL_SECONDS + 2;
/** For faults that are noticed at once, or that have no end. */
const SHORT_SECONDS = 2;
/** Longer than a drill's own timeout, so that one that is stuck says why. A busy disk makes a drill six times slower. */
const DRILLING = { timeoutMs: 600_000 };

async function drill(holdSeconds: number, faults: readonly string[]): Promise<DrillReport> {
  const options = `--seed 11 --clients 3 --hold ${holdSeconds} --out ${work}/reports`;
  const line = `coracle drill kvstore --fault ${faults.join(",")} ${options} --json`;
  return JSON.parse(await coracle.ok(line, DRILLING));
}

function expectKept(report: DrillReport, faults: readonly string[]): void {
  expect(report.broken).toEqual([]);
  expect(report.skipped).toEqual([]);
  expect(report.lost).toEqual([]);
  expect(report.isLinearizable).toBe(true);
  // The drill waits for a write before the first fault, and after each. How many more there are depends on the disk.
  expect(report.operations.writes).toBeGreaterThan(faults.length);
  expect(report.faults.map(({ fault }) => fault).sort()).toEqual([...faults].sort());
}

describe.runIf(program("kubectl"))("coracle drill kvstore", () => {
  it("kills, deletes, partitions and pauses the leader, and no acknowledged write is lost", async () => {
    const faults = ["kill", "delete", "partition", "pause"];
    const report = await drill(LONG_SECONDS, faults);
    expectKept(report, faults);
    for (const { electedMs, firstWriteMs, newLeader } of report.faults) {
      expect(newLeader).toMatch(/^kvstore-\d$/);
      expect(firstWriteMs).toBeGreaterThanOrEqual(electedMs as number);
    }
    const [page = ""] = (await readdir(join(work, "reports"))).filter((name) => name.endsWith(".html"));
    expect(await readFile(join(work, "reports", page), "utf8")).toContain("every promise held");
    expect(await coracle.ok("kubectl get networkpolicy -n kvstore -o name")).not.toContain("coracle-drill");
  });

  it.each(["INT", "HUP"])("undoes a partition when it gets SIG%s on a terminal", async (signal) => {
    const policies = async () =>
      JSON.parse(await coracle.ok("kubectl get netpol -n kvstore -o json")).items.map(({ spec }) => spec);
    const before = await policies();
    const { code, stderr } = await coracle.sh(`
      NODE_OPTIONS=--import=data:text/javascript,process.stderr.isTTY=true coracle drill kvstore --fault partition --repeat 50 --clients 1 &
      until kubectl get netpol -n kvstore coracle-drill-isolation; do sleep 0.3; done
      kill -${signal} $! && wait $!`);
    expect(code).toBe(130);
    expect(stderr).toContain("the fault under way was undone");
    expect(await policies()).toEqual(before);
    await settled();
  });

  it("scales to five and back, and restarts every pod, under load without losing a write", async () => {
    const before = (await status()).pods.length;
    const faults = ["scale", "restart"];
    expectKept(await drill(SHORT_SECONDS, faults), faults);
    expect((await settled()).pods).toHaveLength(before);
  });

  it("deletes all pods at once, and then a leader with its disk, and no data is lost", async () => {
    const faults = ["outage", "wipe"];
    expectKept(await drill(SHORT_SECONDS, faults), faults);
  });

  it("keeps its guarantees while the API server fails for longer than the Lease lasts", async () => {
    const faults = ["api-away", "api-hang", "api-conflict", "api-gone", "api-lost-answer"];
    expectKept(await drill(LONG_SECONDS, faults), faults);
  });

  it("keeps its guarantees with dropped watches, a DNS outage, clock jumps, and a full or slow disk", async () => {
    const faults = ["watch-drop", "dns-away", "clock-forward", "clock-back", "disk-full", "disk-slow"];
    expectKept(await drill(SHORT_SECONDS, faults), faults);
  });

  it.runIf(redisCli)("detects lost acknowledged writes, and exits with 1", async () => {
    const balancer = "kubectl get svc -n kvstore kvstore-master -o jsonpath='{.status.loadBalancer.ingress[0].ip}'";
    const host = await coracle.ok(balancer);
    const ask = async (command: string) => (await coracle.sh(`redis-cli -h ${host} -p 5555 ${command}`)).stdout.trim();
    const before = Number(await ask("DBSIZE"));
    const line = "coracle drill kvstore --fault restart --ops insert=1 --seed 3 --clients 4 --json";
    const drilling = coracle.sh(`${line} --out ${work}/reports`, DRILLING);
    await poll(
      async () => Number(await ask("DBSIZE")),
      (count) => count > before + 20,
      60_000,
    );
    await poll(
      () => ask("FLUSHDB"),
      (answer) => answer === "OK",
    );
    const { code, stdout, stderr } = await drilling;
    expect(code, stderr).toBe(1);
    const report: DrillReport = JSON.parse(stdout);
    expect(report.lost.length).toBeGreaterThan(10);
    expect(report.isLinearizable).toBe(false);
    expect(report.badHistory.length).toBe(2);
    expect(report.broken[0]).toMatch(/Acknowledged writes are lost on \d+ keys/);
  });

  it("promotes no replica after an outage of the API server: the primary takes its expired Lease again", async () => {
    // Fast failover rightly replaces a primary that stalls for a second. It stays off, since the tests below also
    // expect the primary to remain.
    await coracle.ok(`kubectl patch configmap -n kvstore kvstore-config -p '{"data":{"FAST_FAILOVER":"false"}}'`);
    await coracle.ok("kubectl rollout restart statefulset -n kvstore kvstore");
    await coracle.ok("kubectl rollout status statefulset -n kvstore kvstore");
    const faults = ["api-away", "api-hang"];
    const report = await drill(LONG_SECONDS, faults);
    expectKept(report, faults);
    expect(report.faults.map(({ newLeader }) => newLeader)).toEqual(report.faults.map(({ target }) => target));
  });

  it("reports invalid options", async () => {
    expect(await coracle.sh("coracle drill kvstore --fault flood")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("There is no fault flood. Faults: kill"),
    });
    expect(await coracle.sh("coracle drill kvstore --ops push=1")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("no operation push. This system has: read, write, insert, delete"),
    });
  });
});

describe("coracle switchover kvstore", () => {
  it("makes the wanted pod the leader while clients write, and loses nothing", async () => {
    const before = await settled();
    const to = before.pods.find(({ role }) => role === "replica")?.name as string;
    const writer = startWriter(leader(before)?.address as string, 5555);
    await writer.more(50);
    const outcome = JSON.parse(await coracle.ok(`coracle switchover kvstore --to ${to} --json`));
    await writer.stop();
    expect(outcome).toMatchObject({ from: leader(before)?.name, to });
    expect(leader(await settled())?.name).toBe(to);
    expect(await lost(await address(), 5555, writer.acknowledged)).toEqual([]);
  });

  it("refuses a pod that is not in sync, and changes nothing", async () => {
    const before = leader(await settled())?.name;
    const refused = await coracle.sh("coracle switchover kvstore --to kvstore-7");
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining("kvstore-7 is not in sync") });
    expect(leader(await settled())?.name).toBe(before);
  });
});

describe("coracle backup and restore kvstore", () => {
  const volume = async (): Promise<string> => {
    const volumes = join(coracle.home, "cluster", "volumes");
    return join(volumes, (await readdir(volumes)).find((name) => name.endsWith("backup-pvc")) as string);
  };
  const kvstore = async (line: string): Promise<string> => coracle.ok(`kvstore --host ${await address()} ${line}`);

  it("backs up from a replica, restores the old values, and keeps the data that it replaced", async () => {
    await kvstore("batchput a,b,c 1,2,3");
    const source = await coracle.ok("coracle backup kvstore");
    expect(source).toContain("keys");
    expect(source).not.toContain(`from ${await address()}`);
    await kvstore("batchput a,d changed,new");
    const { stdout: shown, stderr: steps } = await coracle.sh("coracle restore kvstore --yes");
    expect(steps).toMatch(/^Restore kvstore in namespace kvstore from latest/m);
    expect(shown).toMatch(/(\d+) keys in it, \1 read back and equal/);
    expect(shown).toContain("replaced-");
    expect(await kvstore("read a")).toBe("1\n");
    expect((await coracle.sh(`kvstore --host ${await address()} read d`)).code).toBe(1);
  });

  it("refuses an altered backup with the reason, and leaves the data alone", async () => {
    await kvstore("put a kept");
    const names = (await readdir(await volume())).filter((name) => /^kvstore-.*kvbackup$/.test(name)).sort();
    const file = await open(join(await volume(), names.at(-1) as string), "r+");
    // In the header: what is at a later offset depends on the keys that other tests have left.
    await file.write(Buffer.from("?"), 0, 1, 12);
    await file.close();
    const refused = await coracle.sh(`coracle restore kvstore --from ${names.at(-1)} --yes`);
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(/is refused, and nothing was changed.*checksum/s);
    expect(await kvstore("read a")).toBe("kept\n");
  });

  it("refuses to restore without --yes if there is no terminal", async () => {
    expect(await coracle.sh("coracle restore kvstore")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("--yes"),
    });
  });
});
