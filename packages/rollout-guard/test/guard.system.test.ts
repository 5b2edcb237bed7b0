/** The driver, with real probes, against an API whose watches say nothing, as after a restore of etcd. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { HELD_PARTITION, resources } from "@coracle/kube";
import { eventually } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { RolloutGuard } from "../src/index.ts";
import { SimSet } from "./sim/cluster.ts";

async function start() {
  const probed: string[] = [];
  const failing = new Set<string>();
  const server = createServer(({ url = "" }, response) => {
    probed.push(url);
    response.writeHead(failing.has(url) ? 503 : 200).end();
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const probe = (path: string) => ({ httpGet: { path, port: (server.address() as AddressInfo).port } });
  const podOf = (name: string, uid = name) => ({
    metadata: { name, uid, labels: { "controller-revision-hash": "good" } },
    spec: {
      containers: [
        { name: "stranger", readinessProbe: probe("/stranger") },
        { name: "kvstore", readinessProbe: probe(`/${uid}`) },
      ],
    },
    status: { podIP: "127.0.0.1", conditions: [{ type: "Ready", status: "True" }] },
  });
  const pods = ["s-0", "s-1", "s-2"].map((name) => podOf(name));
  const set = new SimSet("s", pods as never);
  const kube = {
    lists: 0,
    list: async (resource: unknown) => {
      kube.lists++;
      return { items: resource === resources.pods ? [...pods] : [set.object] };
    },
    watch: () => [],
    patch: async (_resource: unknown, _name: string, patch: object) => set.patch(patch),
  };
  const stop = new AbortController();
  const options = { name: "a", labelSelector: "", statefulsets: ["s"] };
  const running = new RolloutGuard(kube as never, options, console).run(stop.signal);
  onTestFinished(async () => {
    stop.abort();
    await running;
    server.close().closeAllConnections();
  });
  const untilProbed = (path: string, times: number) =>
    eventually(() => expect(probed.filter((each) => each === path).length).toBeGreaterThanOrEqual(times));
  await untilProbed("/s-1", 1);
  return { kube, set, pods, podOf, probed, failing, untilProbed };
}

it("probes the server, and not the sidecar before it", async () => {
  const { set, probed, failing } = await start();
  failing.add("/s-1");
  await eventually(() => expect(set.partition).toBe(HELD_PARTITION));
  failing.clear();
  await eventually(() => expect(set.partition).toBe(0));
  expect(probed).not.toContain("/stranger");
});

it("keeps what it has listed, instead of asking again for a pod that is gone", async () => {
  const { kube, set, pods, podOf, failing, untilProbed } = await start();
  pods[1] = podOf("s-1", "successor");
  failing.add("/s-1");
  await untilProbed("/successor", 3);
  await eventually(() => expect(set.partition).toBe(0));
  const before = kube.lists;
  await untilProbed("/successor", 7);
  // One pair after its own last write, and perhaps a periodic one.
  expect(kube.lists - before).toBeLessThanOrEqual(4);
});
