/**
 * A store becomes shards, grows and shrinks. 127.0.0.1 is the only loopback address, since announced addresses are
 * hardest to get right there. Shards have one member each, to keep this small.
 */
import { join } from "node:path";
import type { ShardsReport } from "@coracle/drill";
import { eventually, makeCertificate, poll, program } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Summary } from "../../src/status/summary.ts";
import { type Installation, install } from "./installation.ts";

let coracle: Installation;
beforeAll(async () => {
  coracle = await install("", { CORACLE_SINGLE_ADDRESS: "1" });
  await coracle.ok("coracle up kvstore");
});
afterAll(() => coracle?.remove());

const status = async (): Promise<Summary> => JSON.parse(await coracle.ok("coracle status kvstore --json"));
const kubectl = (words: string): Promise<string> => coracle.ok(`kubectl -n kvstore ${words}`);
const scale = async (words: string): Promise<ShardsReport> =>
  JSON.parse(await coracle.ok(`coracle scale kvstore ${words} --json`));
/** The keys `b` and `a` are in the lower and the upper half of the slots. */
const redis = async (words: string): Promise<string> =>
  (await coracle.ok(`redis-cli -c -e -h 127.0.0.1 -p ${(await status()).addresses[0]?.port} ${words}`)).trim();

describe.runIf(program("kubectl") && program("redis-cli"))("kvstore", () => {
  it("refuses writes on the last of three members, and takes them again if it is scaled to one", async () => {
    const minimum = () => kubectl("get lease kvstore-leader -o yaml");
    await poll(minimum, (text) => text.includes('in-sync-min: "2"'));
    await coracle.ok("coracle switchover kvstore --to kvstore-2");
    await kubectl("cordon node-1");
    await kubectl("delete pod kvstore-1");
    await kubectl("delete pod kvstore-2");
    const put = () => coracle.sh("kubectl -n kvstore exec kvstore-0 -- kvstore put a 1 --timeout 1000");
    await poll(put, ({ stderr }) => stderr.includes("NOREPLICAS"));
    await kubectl("scale statefulset kvstore --replicas=1");
    await poll(put, ({ code }) => code === 0);
    await kubectl("uncordon node-1");
    await coracle.ok("coracle up kvstore");
  });

  it("turns replicas into shards, which clients reach from the shell and from pods", async () => {
    for (const key of ["a", "b"]) await redis(`set ${key} before`);
    const { shards } = await scale("--shards 2 --members 1");
    expect(shards.slice(0, 2)).toMatchObject([
      { primary: "kvstore-0", slots: 8192 },
      { primary: "kvstore-1", slots: 8192 },
    ]);
    expect([await redis("get a"), await redis("get b")]).toEqual(["before", "before"]);
    expect(await kubectl("exec kvstore-0 -- kvstore read a")).toContain("before");
    expect(await coracle.ok("coracle status kvstore")).toContain("Shards: 2, balanced");
    expect(await coracle.sh("coracle scale kvstore --shards 2 --members 3")).toMatchObject({ code: 2 });
  });

  it("reports a shard whose pods were scaled away, and recovers it when the manifests are applied", async () => {
    await kubectl("scale statefulset kvstore --replicas=1");
    await poll(status, ({ shards }) => shards?.problems.join().includes("--replicas=2") === true, 30_000);
    await coracle.ok("coracle up kvstore");
    expect((await status()).pods).toHaveLength(2);
    expect(await eventually(() => redis("get a"))).toBe("before");
  });

  it("refuses too few replicas for its shards once scale-guard.yaml is applied", async () => {
    await kubectl("apply -f systems/kvstore/scale-guard.yaml");
    const refused = await coracle.sh(`kubectl -n kvstore patch sts kvstore -p '{"spec":{"replicas":1}}'`);
    expect(refused.stderr).toContain("need 2 replicas");
  });

  it("removes a shard and adds it again on its old disk, under load and faults", async () => {
    const report = await coracle.ok("coracle drill kvstore --fault reshard --shards 1 --clients 2");
    expect(report).toMatch(/every promise held\./i);
    expect(report).toContain(" 0 contradictions");
    expect(await eventually(() => redis("get a"))).toBe("before");
  });

  it.runIf(program("openssl"))("restores a lost shard 0 from a local file, with a password and TLS", async () => {
    const { certFile, keyFile } = makeCertificate(coracle.home, "kvstore", { altNames: "DNS:kvstore.test" });
    await kubectl(`create secret tls kvstore-tls --cert ${certFile} --key ${keyFile}`);
    await kubectl("create secret generic kvstore-auth --from-literal=password=secret");
    await kubectl(`patch configmap kvstore-config -p '{"data":{"TLS_REQUIRED":"true"}}'`);
    await kubectl("delete pod -l app=kvstore");
    const kvstore = (pod: number, words: string) =>
      eventually(() => kubectl(`exec kvstore-${pod} -- kvstore ${words}`));
    await kvstore(0, "put b saved");
    await coracle.ok("coracle scale kvstore --shards 2");
    const { file } = JSON.parse(await coracle.ok(`coracle backup kvstore --out ${join(coracle.home, "out")} --json`));
    await kvstore(1, "put a newer");
    await kubectl("delete pvc data-kvstore-0 --wait=false");
    await kubectl("delete pod kvstore-0");
    expect(await coracle.ok(`coracle restore kvstore --shard 0 --from ${file} --yes`)).toContain("8192 lost slots");
    expect([await kvstore(0, "read b"), await kvstore(1, "read a")]).toEqual(["saved\n", "newer\n"]);
  });
});
