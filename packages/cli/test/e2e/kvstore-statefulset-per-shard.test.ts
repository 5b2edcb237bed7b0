/** A chart's store with a StatefulSet for each shard. Shards have one member each, to keep this small. */
import { join } from "node:path";
import { eventually, poll, program } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Summary } from "../../src/status/summary.ts";
import { type Installation, install } from "./installation.ts";

describe.runIf(program("helm") && program("kubectl"))("kvstore with a StatefulSet for each shard", () => {
  let coracle: Installation;
  const helm = (values: string): string =>
    `helm upgrade --install queue ${join(coracle.home, "charts", "kvstore")} -n shop --create-namespace ` +
    `--set fullnameOverride=queue,replicaCount=1,${values}`;
  const kubectl = (words: string) => coracle.ok(`kubectl -n shop ${words}`);
  const statefulSets = () => kubectl("get statefulsets -o jsonpath='{.items[*].metadata.name}'");
  /** The key `a` is in the upper half of the slots. */
  const kvstore = (words: string) => eventually(() => kubectl(`exec queue-0 -- kvstore ${words}`));
  const status = async (): Promise<Summary> => JSON.parse((await coracle.sh("coracle status kvstore --json")).stdout);
  const balancedOn = (pods: number) =>
    poll(status, ({ shards }) => shards?.isBalanced === true && shards.minReplicas === pods, 90_000);

  beforeAll(async () => {
    coracle = await install();
    await coracle.ok("coracle cluster start");
    await coracle.ok(`node scripts/charts.mjs kvstore --out ${join(coracle.home, "charts")}`);
    await coracle.ok(helm("sharding.shards=0"));
    await kvstore("put a before");
  });
  afterAll(() => coracle?.remove());

  it("gets shards from coracle scale, which Helm then adopts", async () => {
    const scaled = await coracle.sh("coracle scale kvstore --shards 2 --members 1");
    expect(scaled).toMatchObject({ code: 0, stderr: expect.stringContaining("the Helm release queue") });
    expect((await status()).shards?.shards[1]).toMatchObject({ primary: "queue-shard-1-0", slots: 8192 });
    await coracle.ok(helm("sharding.shards=2"));
    expect(await kvstore("read a")).toBe("before\n");
  });

  it("is scaled by a drill, whose additional shards are gone afterwards", async () => {
    const report = JSON.parse(await coracle.ok("coracle drill kvstore --fault scale --clients 1 --json"));
    expect(report).toMatchObject({ broken: [], faults: [{ how: "2 to 4 to 2 replicas" }] });
    expect(await statefulSets()).toBe("queue queue-shard-1");
  });

  it("refuses the other layout", async () => {
    expect((await coracle.sh(helm("sharding.statefulSetPerShard=false"))).stderr).toContain("can't change");
  });

  it("restores a shard that has lost its disk", async () => {
    const { file } = JSON.parse(await coracle.ok(`coracle backup kvstore --out ${join(coracle.home, "out")} --json`));
    expect((await coracle.sh("coracle replace-disk kvstore queue-shard-1-0 --yes")).stderr).toContain("last copy");
    await kubectl("delete pvc data-queue-shard-1-0 --wait=false");
    await kubectl("delete pod queue-shard-1-0");
    expect(await coracle.ok(`coracle restore kvstore --shard 1 --from ${file} --yes`)).toContain("8192 lost slots");
    expect(await kvstore("read a")).toBe("before\n");
  });

  it("keeps a StatefulSet through helm upgrade until its slots have moved", async () => {
    const force = (await coracle.ok("helm version --short")).startsWith("v3") ? "" : "--force-conflicts";
    expect(await coracle.ok(`${helm("sharding.shards=1")} ${force}`)).toContain("upgrade again");
    expect(await statefulSets()).toBe("queue queue-shard-1");
    await balancedOn(1);
    // Until the guard has seen that too, Helm spares the StatefulSet, and leaves its removal to the guard.
    const annotations = () => kubectl("get statefulset queue-shard-1 -o jsonpath='{.metadata.annotations}'");
    await poll(annotations, (text) => !text.includes("helm.sh/resource-policy"));
    await coracle.ok(helm("sharding.shards=1"));
    expect(await statefulSets()).toBe("queue");
    expect(await kvstore("read a")).toBe("before\n");
  });
});
