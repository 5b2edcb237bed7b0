import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { freePorts } from "@coracle/testing";
import { Redis } from "ioredis";
import type { Content, Sample } from "../sample.ts";
import type { Site } from "../site.ts";
import type { ArchivedSystem } from "./archive.ts";
import { type Feature, type FeatureName, featuresOf, readKeys, type Send } from "./kvstore-features.ts";

async function startKvstore(site: Site, dir: string) {
  const [PORT, HEALTH_PORT, REPLICATION_PORT] = (await freePorts(3)) as [number, number, number];
  const env = { HOST: "127.0.0.1", PORT, HEALTH_PORT, REPLICATION_PORT, POD_NAME: "kvstore-0" };
  const server = site.start(["kvstore", "server", "--data-dir", dir], env);
  const client = new Redis(PORT, "127.0.0.1", { enableReadyCheck: false, retryStrategy: () => 20 });
  client.on("error", () => undefined);
  site.defer(() => client.disconnect());
  const send: Send = (name, ...args) => client.call(String(name), ...args);
  // Only a primary accepts this write, which changes nothing.
  await server.ready(() => send("DEL", "absent"));
  return {
    send,
    port: PORT,
    run: (...args: string[]) => site.run(["kvstore", "--port", PORT, ...args]),
    stop(signal?: "SIGKILL") {
      client.disconnect();
      return server.stop(signal);
    },
  };
}

async function fill(send: Send, features: readonly Feature[]): Promise<void> {
  for (const { writes } of features) await Promise.all(writes.map((command) => send(...command)));
}

async function readAll(send: Send, features: readonly Feature[]): Promise<Content> {
  const content: Record<string, unknown> = { keys: await readKeys(send) };
  for (const { read } of features) Object.assign(content, await read?.(send));
  return content;
}

async function change(send: Send): Promise<void> {
  await Promise.all([send("DEL", "key:1"), send("APPEND", "key:2", " and more"), send("INCRBY", "counter", 5)]);
}

async function readAndGoOn(site: Site, dir: string, features: readonly Feature[]): Promise<Content> {
  const { send, stop } = await startKvstore(site, dir);
  const content = await readAll(send, features);
  const counter = Number(await send("GET", "counter"));
  assert.equal(await send("INCR", "counter"), counter + 1);
  await stop("SIGKILL");
  return content;
}

/** A store that was killed right after its last writes, and a backup from before them. */
export const crashedKvstore = (lastFeature?: FeatureName): Pick<Sample, "write" | "read"> => ({
  async write(site) {
    const store = await startKvstore(site, "store");
    await fill(store.send, featuresOf(site, lastFeature));
    await store.run("backup", "backups");
    await change(store.send);
    await store.stop("SIGKILL");
  },

  async read(site) {
    const features = featuresOf(site, lastFeature);
    const store = await readAndGoOn(site, "store", features);
    const empty = await startKvstore(site, "empty");
    await empty.run("restore", "backups");
    return { store, backup: await readAll(empty.send, features) };
  },
});

/** Leaves a resumable restore unfinished. Its key must stay hidden. */
async function beginUpload(send: Send): Promise<void> {
  const [id] = (await send("REPLACEMENT", "RESUME")) as [string];
  await send("REPLACEMENT", "PART", id, "0/mark", "counter", "", "unfinished");
}

/** A store whose data was replaced by a backup, and which was stopped in order. */
export const restoredKvstore = (lastFeature?: FeatureName): Pick<Sample, "write" | "read"> => ({
  async write(site) {
    const store = await startKvstore(site, "store");
    await fill(store.send, featuresOf(site, lastFeature));
    await store.run("backup", "backups");
    await store.send("SET", "replaced", "by the restore");
    await store.run("restore", "backups", "--replace");
    await change(store.send);
    if (site.isSince("0.4.0")) await beginUpload(store.send);
    await store.stop();
    await rm(site.path("backups"), { recursive: true });
  },

  read: (site) => readAndGoOn(site, "store", featuresOf(site, lastFeature)),
});

export const archivedKvstore: ArchivedSystem = {
  program: "kvstore",
  async start(site) {
    const { send, port } = await startKvstore(site, "../store");
    const features = featuresOf(site);
    return {
      env: { KVSTORE_PORT: port },
      fill: () => fill(send, features.slice(0, 2)),
      change: () => fill(send, features.slice(2)).then(() => change(send)),
      put: (key) => send("SET", key, "yes"),
      read: () => readAll(send, features),
    };
  },
};
