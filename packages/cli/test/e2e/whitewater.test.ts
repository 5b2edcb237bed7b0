/**
 * Runs whitewater's manifests with the real kubectl: every way of discovery, faults, scaling and lost disks.
 */
import type { DrillReport } from "@coracle/drill";
import { poll, program } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Summary } from "../../src/status/summary.ts";
import { typeHints, typeHintsByContext } from "./hints.ts";
import { type Installation, install } from "./installation.ts";
import { addPodEnv } from "./pod-env.ts";
import { startRetryingWriter } from "./retrying-writer.ts";
import { WhitewaterPods } from "./whitewater-pods.ts";

const kubectl = program("kubectl");
const SRV = "_raft._tcp.whitewater-headless.default.svc.cluster.local";
/** Only an upper limit, since the machine may be busy. */
const TIMEOUT_MS = 300_000;

let coracle: Installation;
let pods: WhitewaterPods;
beforeAll(async () => {
  coracle = await install();
  await coracle.ok("coracle cluster start", { timeoutMs: TIMEOUT_MS });
  pods = await WhitewaterPods.of(coracle);
}, TIMEOUT_MS);
afterAll(async () => {
  pods?.close();
  await coracle?.remove();
});

const up = async (variant: string): Promise<Summary> =>
  JSON.parse(await coracle.ok(`coracle up whitewater --variant ${variant} --json`, { timeoutMs: TIMEOUT_MS }));
const leader = async () => (await pods.members()).find(({ role }) => role === "leader")?.name;
const scale = (replicas: number) => coracle.ok(`kubectl scale statefulset whitewater --replicas=${replicas}`);

/** Injects each fault once, under load. */
async function drill(faults: readonly string[], clients: number): Promise<DrillReport> {
  const line = `coracle drill whitewater --fault ${faults.join()} --seed 5 --clients ${clients} --hold 1 --json --out ${coracle.home}/reports`;
  const report: DrillReport = JSON.parse(await coracle.ok(line, { timeoutMs: TIMEOUT_MS }));
  expect(report.broken).toEqual([]);
  expect(report.skipped).toEqual([]);
  expect(report.faults.map(({ fault }) => fault).sort()).toEqual([...faults].sort());
  // The drill waits for a write before the first fault, and after each. How many more there are depends on the disk.
  expect(report.operations.writes).toBeGreaterThan(faults.length);
  return report;
}

/** Stops the pods and removes their data, for the next variant. */
async function clear(): Promise<void> {
  const objects = "statefulset/whitewater service/whitewater-headless service/whitewater-service";
  await coracle.ok("kubectl delete service,pdb,networkpolicy,configmap -l app=whitewater --ignore-not-found");
  await coracle.ok(`kubectl delete ${objects} --ignore-not-found`);
  await coracle.ok("kubectl delete pods -l app=whitewater --grace-period=0 --force --ignore-not-found");
  await pods.ready();
  await coracle.ok("kubectl delete pvc --all");
}

describe.runIf(kubectl)("a whitewater cluster with discovery by DNS", () => {
  // A member that stalls for an election timeout loses the lead, shows as inactive, or misses a transfer's deadline.
  beforeAll(() => addPodEnv(coracle, "whitewater", "ELECTION_MS", "2000"));

  it("comes up with one leader and four followers; names, log and roles are the guide's", async () => {
    const summary = await up("dns-srv");
    expect(summary.addresses.map(({ service }) => service)).toEqual(["whitewater-service", "whitewater-etcd"]);
    const roles = summary.pods.map(({ role }) => role).sort();
    expect(roles).toEqual(["follower", "follower", "follower", "follower", "leader"]);
    await pods.voting(0, 1, 2, 3, 4);
    // If it asked DNS before the service's records existed, it hears of them only after half a minute.
    const log = await poll(
      () => coracle.ok("kubectl logs whitewater-4"),
      (text) => /^Peers: /m.test(text),
      60_000,
    );
    expect(log).toMatch(/^I am: whitewater-4 \(127\.[\d.]+\)$/m);
    expect(log).toMatch(/^Peers: \["whitewater-\d\.whitewater-headless\.default\.svc\.cluster\.local:8090"/m);
    await coracle.ok("kubectl exec whitewater-0 -- whitewater put kept here");
    expect(await coracle.ok("kubectl exec whitewater-3 -- whitewater get kept")).toBe("here\n");
  });

  it(
    "prints commands that reach it unchanged",
    async () => {
      expect(await typeHints(coracle, "whitewater")).toMatch(/ACTIVE\n(whitewater-\d .* yes\n){5}/);
      // The last command has deleted the leader.
      await pods.ready(0, 1, 2, 3, 4);
      await pods.voting(0, 1, 2, 3, 4);
      expect(await typeHintsByContext(coracle, "whitewater")).toMatch(/leader/);
      await pods.voting(0, 1, 2, 3, 4);
    },
    TIMEOUT_MS,
  );

  it("keeps data and members after all pods restart at once at new addresses, despite stale DNS", async () => {
    const targets = [0, 1, 2, 3, 4].map((n) => `8090 whitewater-${n}.whitewater-headless.default.svc.cluster.local`);
    await poll(
      () => coracle.sh(`kubectl exec whitewater-0 -- nslookup -type=SRV ${SRV}`),
      // Until DNS forgets that there was no such name, nslookup fails.
      ({ code, output }) => code === 0 && targets.every((target) => output.includes(target)),
      60_000,
    );
    const [before, old] = [await pods.members(), await pods.addresses()];
    await coracle.ok("kubectl delete pods -l app=whitewater --grace-period=0 --force");
    await pods.ready(0, 1, 2, 3, 4);
    expect((await pods.addresses()).filter((address) => old.includes(address))).toEqual([]);
    expect(await pods.get("kept", 3)).toBe("here");
    expect((await pods.members()).map(({ id }) => id).sort()).toEqual(before.map(({ id }) => id).sort());
  });

  it("keeps its guarantees under eight kinds of fault; only a pod that lost its disk gets a new member id", async () => {
    const idsOf = async () => new Set((await pods.voting(0, 1, 2, 3, 4)).map(({ id }) => id));
    const before = await idsOf();
    await drill(["kill", "delete", "minority", "pause", "wipe", "clock-forward", "disk-full", "dns-away"], 3);
    const after = await idsOf();
    expect([...before].filter((id) => !after.has(id))).toHaveLength(1);
  });

  it("scales to seven and to three at once by the guide's command, and a client with ordinary retries notices nothing", async () => {
    const hosts = (await pods.addresses()).map((address) => `${address}:2379`);
    const writer = startRetryingWriter(hosts, 4);
    try {
      await scale(7);
      await pods.ready(0, 1, 2, 3, 4, 5, 6);
      const all = await poll(
        () => pods.members(),
        ({ length }) => length === 7,
        120_000,
      );
      const learners = all.filter(({ role }) => role === "learner").map(({ name }) => name);
      expect(learners.sort()).toEqual(["whitewater-5", "whitewater-6"]);
      expect(await pods.get("kept", 6)).toBe("here");
      // The leader is removed too.
      if ((await leader()) !== "whitewater-4")
        await poll(
          () => coracle.sh("kubectl exec whitewater-0 -- whitewater move-leader whitewater-4"),
          ({ code }) => code === 0,
          60_000,
        );
      await scale(3);
      await pods.ready(0, 1, 2);
      const written = writer.count();
      await poll(
        async () => writer.count(),
        (count) => count > written + 50,
        60_000,
      );
    } finally {
      await writer.stop();
    }
    expect(writer.errors).toEqual([]);
    expect(await pods.get("kept", 2)).toBe("here");
  });

  it("changes its leader with coracle switchover", async () => {
    const to = (await pods.members()).find(({ name, role }) => role === "follower" && /-[012]$/.test(name))?.name;
    const moved = JSON.parse(await coracle.ok(`coracle switchover whitewater --to ${to} --json`));
    expect(moved).toMatchObject({ to });
    // The pod that is asked may be the last to hear of it.
    await expect.poll(leader, { timeout: 30_000 }).toBe(to);
  });

  it("is backed up and restored with coracle backup and restore", async () => {
    await pods.put("before", "there");
    expect(JSON.parse(await coracle.ok("coracle backup whitewater --json")).keys).toBeGreaterThan(0);
    await pods.put("after", "there");
    await coracle.ok("coracle restore whitewater --yes");
    expect(await pods.get("before")).toBe("there");
    await expect(pods.get("after")).rejects.toThrow(/404/);
  });
});

describe.runIf(kubectl)("a whitewater cluster with discovery by the Kubernetes API", () => {
  beforeAll(clear, 200_000);

  it("comes up with the guide's RBAC, and continues while the API hangs, expires or drops watches", async () => {
    await up("kubernetes-api");
    await pods.voting(0, 1, 2, 3, 4);
    const can = "kubectl auth can-i list pods --as=system:serviceaccount:default:whitewater";
    expect((await coracle.ok(can)).trim()).toBe("yes");
    expect(await coracle.ok("kubectl logs whitewater-1")).toMatch(/^Peers:\n( {2}whitewater-\d \(127\.[\d.]+\)\n)+/m);
    await drill(["api-away", "api-hang", "api-gone", "watch-drop"], 2);
  }, 500_000);

  it("removes members that are scaled down at once, down to one, and readmits them with their old disks", async () => {
    await pods.put("kept", "here");
    await scale(2);
    await pods.voting(0, 1);
    await pods.ready(0, 1);
    await scale(1);
    await pods.voting(0);
    expect(await pods.get("kept")).toBe("here");
    await scale(3);
    await pods.voting(0, 1, 2);
    expect(await pods.get("kept", 2)).toBe("here");
  });
});

describe.runIf(kubectl)("a whitewater cluster with discovery by an init container", () => {
  beforeAll(clear, 200_000);

  it("comes up; log and file are what the guide shows; a restart by the guide's command loses nothing", async () => {
    await up("init-container");
    await pods.voting(0, 1, 2, 3, 4);
    expect(await coracle.ok("kubectl logs whitewater-0 -c discover-peers")).toMatch(
      /Discovering peers via DNS\.\.\.\n.*Discovered peers:\n\{"peers":/s,
    );
    expect(JSON.parse(await coracle.ok("kubectl exec whitewater-0 -- cat /config/peers.json"))).toHaveProperty("peers");
    await pods.put("kept", "here");
    await coracle.ok("kubectl rollout restart statefulset whitewater");
    const wait = "kubectl rollout status statefulset whitewater --timeout=280s";
    await coracle.ok(wait, { timeoutMs: TIMEOUT_MS });
    expect(await pods.get("kept", 4)).toBe("here");
  }, 600_000);
});
