/** The cluster as on a machine whose only loopback address is 127.0.0.1. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { isAlive } from "@coracle/cluster/identity";
import { eventually, poll, program, until } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Summary } from "../../src/status/summary.ts";
import { type Installation, install } from "./installation.ts";

let coracle: Installation;
beforeAll(async () => {
  coracle = await install("", { CORACLE_SINGLE_ADDRESS: "1" });
  await coracle.ok("coracle up kvstore");
});
afterAll(() => coracle?.remove());

const status = async (): Promise<Summary> => JSON.parse(await coracle.ok("coracle status kvstore --json"));
const inShell = (line: string): Promise<string> => coracle.ok(`eval "$(coracle env)"; ${line}`);
/** The command itself, which knows nothing of the cluster. */
const kvstore = (port: number | undefined, words: string): Promise<string> =>
  coracle.ok(`kvstore --host 127.0.0.1 --port ${port} ${words}`);

it("with one loopback address, status shows ports of 127.0.0.1, and doctor reports no fault", async () => {
  const { addresses, pods } = await status();
  expect(addresses).toEqual([
    { service: "kvstore-master", host: "127.0.0.1", port: expect.any(Number), servicePort: 5555 },
  ]);
  await inShell("kvstore put greeting hello");
  expect(await kvstore(addresses[0]?.port, "read greeting")).toContain("hello");
  const [{ address = "", reachedAt = "" } = {}] = pods;
  expect(await coracle.ok(`coracle address ${address}:5555`)).toBe(`${reachedAt}\n`);
  const { host, port } = await coracle.reach(address, 8080);
  for (const url of [`http://${host}:${port}`, `http://${address}:8080`])
    expect(await (await fetch(`${url}/metrics`)).text()).toContain("kvstore_");
  expect(await coracle.sh(`coracle address ${address}:1`)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("Nothing listens"),
  });
  expect(await coracle.ok("coracle doctor kvstore")).toContain("are names for its ports");
});

it("with one loopback address, kvstore fails over after a kill and a partition, at the same address", async () => {
  const { addresses } = await status();
  await inShell("kvstore put drilled yes");
  expect(await coracle.ok("coracle drill kvstore --fault kill,partition")).toContain("Every promise held.");
  expect(await eventually(() => kvstore(addresses[0]?.port, "read drilled"))).toContain("yes");
});

it("with one loopback address, a DNS fault for a single pod is refused", async () => {
  const { code, output } = await coracle.sh("coracle fault add dns-error namespace=kvstore pods=kvstore-0");
  expect([code, output]).toEqual([1, expect.stringContaining("DNS can't tell which pod asks")]);
});

it.runIf(program("kubectl") && program("redis-server") && program("curl"))(
  "with one loopback address, programs that are not Node.js reach pods and Services at their ports",
  async () => {
    await coracle.ok(
      "kubectl run cache --image redis --port 6379 --expose && kubectl wait --for condition=Ready pod/cache",
    );
    const inPod = (line: string) => eventually(() => coracle.ok(`kubectl exec cache -- ${line}`));
    expect(await inPod("redis-cli set here 1")).toBe("OK\n");
    expect(await inPod("redis-cli -p 6379 -h cache get here")).toBe("1\n");
    expect(await inPod("curl -ksS https://kubernetes/version")).toContain("gitVersion");
    expect(await coracle.sh("kubectl exec cache -- curl -sS http://cache:81")).toMatchObject({ code: 7 });
    expect(await inPod("kubectl auth whoami")).toContain("system:serviceaccount:default:default");
    expect(await inPod("nslookup cache")).toContain("cache.default.svc.cluster.local");
    await coracle.ok("kubectl delete pod cache --now");
  },
);

it("with one loopback address, the cluster finds its pods again after its process was killed", async () => {
  await inShell("kvstore put adopted yes");
  const before = await poll(status, ({ ready }) => ready === 3);
  const { identity } = JSON.parse(await readFile(join(coracle.home, "daemon.json"), "utf8"));
  process.kill(identity.pid, "SIGKILL");
  await until(() => !isAlive(identity), "the end of the cluster's process");
  await coracle.ok("coracle cluster start");
  expect(await eventually(() => inShell("kvstore read adopted"))).toContain("yes");
  const placesOf = ({ pods }: Summary) => pods.map(({ reachedAt, restarts }) => [reachedAt, restarts]);
  expect(placesOf(await status())).toEqual(placesOf(before));
});
