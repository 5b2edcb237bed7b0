/** What users say about their own folders, and what they are told if it is wrong. */

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { drillPluginOf, startupAdvice } from "../src/deployment/drill-plugin.ts";
import { findSystem, type System } from "../src/deployment/systems.ts";
import { tempDir } from "./temp-dir.ts";

const workload = (kind: string, name: string, ...ports: number[]) => {
  const containers = [{ name: "sidecar" }, { name, ports: ports.map((containerPort) => ({ containerPort })) }];
  return { apiVersion: "apps/v1", kind, metadata: { name }, spec: { template: { spec: { containers } } } };
};
const [store, web] = [workload("StatefulSet", "store", 16_379, 6379), workload("Deployment", "web", 8080)];

/** With a byte-order mark, CRLF and a comma after the last item. */
const asSaved = (json: object): string =>
  `\uFEFF{\r\n"private": true,\r\n${JSON.stringify({ ...json, name: "a" }).slice(1, -1)},\r\n}`;

async function pluginOf(coracle: unknown, items = [web, store], module = "") {
  const folder = tempDir();
  await writeFile(join(folder, "package.json"), asSaved({ coracle }));
  await writeFile(join(folder, "all.json"), JSON.stringify({ kind: "List", items }));
  await writeFile(join(folder, "drill.mjs"), module);
  return drillPluginOf(await findSystem(folder));
}

const leader = { lease: "leader" };

it("a user's drill finds its container by the protocol's port, or by the name of its workload", async () => {
  expect(await pluginOf({ drill: "redis" })).toMatchObject({ port: 6379, container: "store" });
  expect(await pluginOf({ drill: "http", leader, workload: "web" })).toMatchObject({
    port: 8080,
    container: "web",
    leader,
  });
});

it("a user's drill module may export read and add functions, or a whole drill", async () => {
  const settings = { drill: "drill.mjs", leader };
  expect(await pluginOf(settings, [web], "export const read = () => 0, add = read;")).toMatchObject({ port: 8080 });
  expect(await pluginOf(settings, [web], "export const drill = { port: 7 };")).toEqual({ port: 7 });
});

it.each([
  [undefined, 'package.json: { "coracle": { "drill": "redis" } }'],
  [{ dril: "redis" }, "there is no setting coracle.dril. Settings: drill, leader"],
  [{ drill: "mysql" }, "There is no protocol mysql. Use redis, etcd, http"],
  [{ drill: "other.mjs" }, "other.mjs does not exist"],
  [{ drill: "redis", leader: "store-0" }, 'coracle.leader must be { "lease": NAME }'],
  [{ drill: "redis", port: "6379" }, "coracle.port must be a number"],
  [{ drill: "redis", password: "hunter2" }, /"key": KEY }, which names a Secret.$/],
  [{ drill: "http", leader }, '"workload": NAME. There are: web, store'],
  [{ drill: "http", port: 8080 }, "Say who leads"],
])("the error for the drill settings %j says how to fix them", async (settings, remedy) => {
  const refused = pluginOf(settings);
  await expect(refused).rejects.toThrow(remedy);
  await expect(refused).rejects.toMatchObject({ exitCode: 2 });
});

it.each([
  ["http", /"path" in notes.package.json. If it speaks another protocol, write a module/],
  ["redis", /"password" in notes.package.json/],
  ["/notes/drill.mjs", /"port" in notes.package.json. Check .notes.drill.mjs/],
])("names what to check if a service drilled by %s does not serve", (drill, remedy) => {
  expect(startupAdvice({ name: "notes", drill } as System)).toMatch(remedy);
});
