import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFile, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { ConfigMap } from "kubernetes-types/core/v1.js";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { ApiRegistry } from "../../src/machinery/api-registry.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import { tempDir } from "../temp-dir.ts";
import { configMap, descriptor, fixedClock, plan } from "./support.ts";

let dir: string;
const opened: ApiRegistry[] = [];

beforeEach(() => {
  dir = tempDir();
});

afterEach(() => Promise.all(opened.splice(0).map((registry) => registry.close())));

async function open(snapshotBytes = 16 << 20): Promise<ApiRegistry> {
  const registry = await openRegistry({ dir, plan, clock: fixedClock(), snapshotBytes });
  opened.push(registry);
  return registry;
}

/** Everything in the registry that a reader can see. */
const contents = (registry: ApiRegistry) => ({
  version: registry.resourceVersion,
  objects: registry.descriptors().map((resource) => registry.page(resource, {}).items),
});

async function reopen(registry: ApiRegistry, snapshotBytes?: number): Promise<ApiRegistry> {
  await registry.close();
  return open(snapshotBytes);
}

describe("a registry on disk", () => {
  it("has the same objects after a restart", async () => {
    const registry = await open();
    await registry.create("configmaps", configMap("a", { k: "1" }));
    await registry.create("configmaps", configMap("b"));
    await registry.update("configmaps", configMap("a", { k: "2" }));
    await registry.delete("configmaps", "default", "b");
    const before = contents(registry);
    expect(contents(await reopen(registry))).toEqual(before);
  });

  it("has the same objects after a restart from a snapshot", async () => {
    const registry = await open(2000);
    await registry.create("configmaps", configMap("text", { k: "ü\u2028\n\t" }));
    for (
      let round = 0;
      round < 200;
      round++ // Enough for several snapshots.
    )
      await registry.update("configmaps", await upsert(registry, "a", { k: String(round) }));
    const before = contents(registry);
    const again = await reopen(registry, 2000);
    expect(contents(again)).toEqual(before);
    expect((await readFile(join(dir, "snapshot"), "utf8")).split("\n")[0]).toContain('"format":1');
  });

  async function upsert(registry: ApiRegistry, name: string, data: Record<string, string>) {
    if (!registry.get("configmaps", "default", name)) await registry.create("configmaps", configMap(name));
    return configMap(name, data);
  }

  it("continues with the next resourceVersion after a restart", async () => {
    const registry = await open();
    const { metadata } = await registry.create("configmaps", configMap("a"));
    const again = await reopen(registry);
    const next = await again.create("configmaps", configMap("b"));
    expect(Number(next.metadata.resourceVersion)).toBe(Number(metadata.resourceVersion) + 1);
  });

  it("keeps the history that the log still holds, for watchers that resume", async () => {
    const registry = await open();
    const { metadata } = await registry.create("configmaps", configMap("a", { k: "1" }));
    await registry.delete("configmaps", "default", "a");
    const again = await reopen(registry);
    const seen: unknown[] = [];
    const { resourceVersion } = metadata;
    again.watch(descriptor(again, "configmaps"), { resourceVersion }, (message) => seen.push(message));
    expect(seen).toEqual([{ type: "DELETED", object: expect.objectContaining({ data: { k: "1" } }) }]);
  });

  it("shows no write before it is durable, but lets the next writer build on it", async () => {
    const registry = await open();
    const seen: string[] = [];
    registry.subscribe("configmaps", ({ type, object }) => seen.push(`${type} ${object.data?.k}`));
    const writes = [
      registry.create("configmaps", configMap("a", { k: "1" })),
      registry.modify("configmaps", "default", "a", append("2")),
      registry.modify("configmaps", "default", "a", append("3")),
    ];
    expect(registry.get("configmaps", "default", "a")).toBeUndefined();
    expect(seen).toEqual([]);
    await Promise.all(writes);
    expect(seen).toEqual(["ADDED 1", "MODIFIED 12", "MODIFIED 123"]);
  });

  const append = (text: string) => (draft: ConfigMap) => {
    draft.data = { k: `${draft.data?.k}${text}` };
  };

  it("drops a torn record at the end of the log that was never acknowledged", async () => {
    const registry = await open();
    await registry.create("configmaps", configMap("a"));
    const before = contents(registry);
    await registry.close();
    await appendFile(join(dir, "log", await lastSegment()), "torn");
    expect(contents(await open())).toEqual(before);
  });

  it("refuses a log that has lost acknowledged changes, until the file that its message names is deleted", async () => {
    const registry = await open();
    for (const name of ["kept", "vanished"]) await registry.create("configmaps", configMap(name));
    await registry.close();
    const path = join(dir, "log", await lastSegment());
    const whole = await readFile(path);
    const cut = whole.subarray(0, whole.indexOf("vanished"));
    await writeFile(path, cut);
    const error = await open().catch((thrown) => thrown);
    expect(error).toMatchObject({ code: "unreadable-state", message: expect.stringContaining(path) });
    expect(await readFile(path)).toEqual(cut);
    await rm(error.message.split("delete ")[1]);
    expect((await open()).list("configmaps").map(({ metadata }) => metadata.name)).toEqual(["kept"]);
  });

  async function lastSegment(): Promise<string> {
    return (await readdir(join(dir, "log")))
      .filter((name) => name.endsWith(".wal"))
      .sort()
      .at(-1) as string;
  }

  it.each([
    ["cut short", (text: string) => text.slice(0, text.lastIndexOf("end ")), "is cut short"],
    ["changed", (text: string) => text.replace(":", ": "), "does not match its digest"],
    ["of another format", (text: string) => text.replace('"format":1', '"format":9'), "has format 9"],
  ])("refuses a snapshot that is %s", async (_, damage, why) => {
    const registry = await open(1);
    await registry.create("configmaps", configMap("a"));
    await registry.close();
    const path = join(dir, "snapshot");
    await writeFile(path, damage(await readFile(path, "utf8")));
    await expect(open()).rejects.toMatchObject({ code: "unreadable-state", message: expect.stringMatching(why) });
  });

  it("loses nothing that was acknowledged when the process is killed", async () => {
    const acknowledged = await writeUntilKilled(300);
    const registry = await open(2000);
    const missing = acknowledged.filter((name) => registry.get("configmaps", "default", name) === undefined);
    expect(acknowledged.length).toBeGreaterThanOrEqual(300);
    expect(missing).toEqual([]);
  });

  /** Starts another process that writes here and reports each acknowledged write. Kills it after `count` of them. */
  async function writeUntilKilled(count: number): Promise<string[]> {
    const child = spawn(process.execPath, [fileURLToPath(new URL("writer.mjs", import.meta.url)), dir], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const exited = once(child, "exit");
    const names: string[] = [];
    for await (const line of createInterface({ input: child.stdout })) {
      names.push(line);
      if (names.length === count) child.kill("SIGKILL");
    }
    await exited;
    return names;
  }

  it("can't be opened twice", async () => {
    await open();
    await expect(open()).rejects.toMatchObject({ code: "locked" });
  });
});
