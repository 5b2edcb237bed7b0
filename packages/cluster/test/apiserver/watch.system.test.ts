import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { ManualClock } from "@coracle/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { watchLines } from "./client.ts";
import { startFixture, useFixture } from "./fixture.ts";

const clock = new ManualClock();
const fixture = await useFixture({ clock });
const { call } = fixture;

const maps = "/api/v1/namespaces/default/configmaps";
const create = (name: string, data: Record<string, string> = {}) =>
  fixture.registry.create("configmaps", { metadata: { name, namespace: "default", labels: { watched: name } }, data });

/** Reads `count` lines of a watch, then closes it. */
async function take(path: string, count: number, headers: Record<string, string> = {}) {
  const response = await call.open(path, { headers });
  const lines: Awaited<ReturnType<typeof next>>[] = [];
  const iterator = watchLines(response);
  const next = async () => (await iterator.next()).value;
  while (lines.length < count) lines.push(await next());
  response.destroy();
  return lines;
}

describe("a watch over HTTP", () => {
  it("sends the existing objects and then every change", async () => {
    const first = await create("w1");
    const response = await call.open(`${maps}?watch=1&labelSelector=watched%3Dw1`);
    const lines = watchLines(response);
    expect((await lines.next()).value).toMatchObject({ type: "ADDED", object: first });
    await fixture.registry.modify("configmaps", "default", "w1", (map) => {
      map.data = { k: "v" };
    });
    expect((await lines.next()).value).toMatchObject({ type: "MODIFIED", object: { data: { k: "v" } } });
    await fixture.registry.delete("configmaps", "default", "w1");
    expect((await lines.next()).value).toMatchObject({ type: "DELETED" });
    response.destroy();
  });

  it("resumes after a resourceVersion", async () => {
    const { metadata } = await create("w2");
    await create("w2b");
    const [line] = await take(`${maps}?watch=1&resourceVersion=${metadata.resourceVersion}`, 1);
    expect(line).toMatchObject({ type: "ADDED", object: { metadata: { name: "w2b" } } });
  });

  it("sends a 410 Expired event for a compacted resourceVersion, and 400 for a bad selector", async () => {
    const small = await startFixture({ clock }, { historyLimit: 2 });
    const ask = small.call;
    for (let i = 0; i < 5; i += 1) {
      await small.registry.create("configmaps", { metadata: { name: `m${i}`, namespace: "default" } });
    }
    const response = await ask.open(`${maps}?watch=1&resourceVersion=1`);
    const { value } = await watchLines(response).next();
    expect(value).toMatchObject({ type: "ERROR", object: { kind: "Status", code: 410, reason: "Expired" } });
    expect((await ask("GET", `${maps}?watch=1&labelSelector=a%3D(`)).status).toBe(400);
    await small.stop();
  });

  it("marks the end of the initial events on request", async () => {
    const query =
      "watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true&labelSelector=watched%3Dnone";
    const [line] = await take(`${maps}?${query}`, 1);
    expect(line).toMatchObject({
      type: "BOOKMARK",
      object: { kind: "ConfigMap", metadata: { annotations: { "k8s.io/initial-events-end": "true" } } },
    });
  });

  it("ends at its timeout with a bookmark", async () => {
    const response = await call.open(
      `${maps}?watch=1&timeoutSeconds=5&allowWatchBookmarks=true&labelSelector=watched%3Dnone`,
    );
    const collected = (async () => {
      const lines = [];
      for await (const line of watchLines(response)) lines.push(line);
      return lines;
    })();
    clock.advance(5000);
    expect(await collected).toMatchObject([
      { type: "BOOKMARK", object: { metadata: { resourceVersion: fixture.registry.resourceVersion } } },
    ]);
  });

  it("ends without a bookmark for custom resources, whose changes may still wait for a conversion", async () => {
    const sockets: Socket[] = [];
    const silent = createServer((socket) => sockets.push(socket.on("error", () => undefined))).listen(0, "127.0.0.1");
    await once(silent, "listening");
    const clientConfig = { url: `https://127.0.0.1:${(silent.address() as AddressInfo).port}/` };
    const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
    await fixture.registry.create("customresourcedefinitions.apiextensions.k8s.io", {
      metadata: { name: "boats.sea.example" },
      spec: {
        group: "sea.example",
        scope: "Namespaced",
        names: { plural: "boats", kind: "Boat" },
        versions: ["v1", "v2"].map((name) => ({
          name,
          served: true,
          storage: name === "v1",
          schema: { openAPIV3Schema },
        })),
        conversion: { strategy: "Webhook", webhook: { clientConfig, conversionReviewVersions: ["v1"] } },
      },
    });
    const response = await call.open("/apis/sea.example/v2/boats?watch=1&timeoutSeconds=5&allowWatchBookmarks=true");
    await fixture.registry.create("boats.sea.example", { metadata: { name: "b", namespace: "default" } });
    clock.advance(5000);
    const lines = [];
    for await (const line of watchLines(response)) lines.push(line);
    expect(lines).toEqual([]);
    silent.close();
    for (const socket of sockets) socket.destroy();
  });

  it("sends Tables with column definitions in the first event only", async () => {
    await create("w3");
    const accept = "application/json;as=Table;v=v1;g=meta.k8s.io";
    const response = await call.open(`${maps}?watch=1&labelSelector=watched%3Dw3`, { headers: { accept } });
    const lines = watchLines(response);
    const { value: added } = await lines.next();
    expect(added).toMatchObject({
      type: "ADDED",
      object: { kind: "Table", rows: [{ cells: ["w3", 0, expect.any(String)] }] },
    });
    expect(added?.object.columnDefinitions).toHaveLength(3);
    await fixture.registry.delete("configmaps", "default", "w3");
    const { value: deleted } = await lines.next();
    expect(deleted).toMatchObject({ type: "DELETED", object: { columnDefinitions: null } });
    response.destroy();
  });

  it("disconnects a watcher that does not read", async () => {
    const response = await call.open(`${maps}?watch=1&labelSelector=watched%3Dbig`);
    response.pause();
    const isCut = new Promise<void>((resolve) =>
      response
        .on("aborted", resolve)
        .on("error", () => undefined)
        .on("close", resolve),
    );
    const big = "x".repeat(500_000);
    await create("big");
    for (let i = 0; i < 60; i += 1) {
      await fixture.registry.modify("configmaps", "default", "big", (map) => {
        map.data = { k: big, i: String(i) };
      });
    }
    response.resume();
    await isCut;
    expect(response.complete).toBe(false);
    expect((await call("GET", "/healthz")).status).toBe(200);
  });

  it("sends a change that happens while more than 8 MiB of initial events are unread", async () => {
    const other = await startFixture({ clock });
    onTestFinished(() => other.stop());
    const add = (name: string, k: string) =>
      other.registry.create("configmaps", { metadata: { name, namespace: "default" }, data: { k } });
    for (let i = 0; i < 12; i += 1) await add(`large-${i}`, "x".repeat(1_000_000));
    const response = await other.call.open(`${maps}?watch=1&timeoutSeconds=5`);
    await add("later", "");
    clock.advance(5000);
    expect((await buffer(response)).includes('"name":"later"')).toBe(true);
  });

  it("counts open watches, ends them when the server stops, and leaves nothing open", async () => {
    const other = await startFixture({ clock });
    const ask = other.call;
    const response = await ask.open(`${maps}?watch=1`);
    response.resume();
    expect((await ask("GET", "/metrics")).text).toContain('apiserver_longrunning_requests{verb="WATCH"} 1');
    const ended = new Promise((resolve) => response.on("end", resolve));
    await Promise.all([other.stop(), other.stop()]);
    await ended;
    await expect(ask("GET", "/healthz")).rejects.toMatchObject({ code: "ECONNREFUSED" });
  });
});
