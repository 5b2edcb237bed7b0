/** The life of a backup agent with a folder as its destination. The disaster recovery pages cover buckets. */
import { readdir, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { program } from "@coracle/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { forgetfulDns, type Installation, install } from "./installation.ts";

const it = test.runIf(program("kubectl"));

let coracle: Installation;
beforeAll(async () => {
  coracle = await install(forgetfulDns);
});
afterAll(() => coracle?.remove());

const sh = (line: string) => coracle.sh(line, { cwd: coracle.home });
const ok = (line: string) => coracle.ok(line, { cwd: coracle.home });
const json = async (line: string) => JSON.parse(await ok(`${line} --json`));
const store = async (line: string) => (await ok(`eval "$(coracle env)"; whitewater ${line}`)).trim();
const inHome = (name: string) => join(coracle.home, name);
const URL = '"file://$PWD/my backups"';

it("up returns once a backup is restorable, and keeps the key and the folder private", async () => {
  const { backups, pods } = await json(`coracle up whitewater --backup-to ${URL} --backup-key key`);
  expect(backups).toMatchObject({ state: "restorable", url: `file://${coracle.home}/my%20backups` });
  expect(pods.filter(({ name }) => name.includes("agent"))).toEqual([]);
  for (const name of ["key", "my backups"]) expect((await stat(inHome(name))).mode & 0o077).toBe(0);
  expect(await ok("kubectl get configmaps,deployments -o yaml")).not.toContain("AGE-SECRET-KEY");
});

it("restores a moment in the agent's pod, and the command that it prints undoes that", async () => {
  await store("put a early");
  const restore = `coracle restore whitewater --to-time ${new Date().toISOString()} --backup-key key`;
  await store("put a late");
  expect(await json("coracle backup whitewater")).toHaveProperty("base.bases");
  expect(await ok(`${restore} --dry-run`)).toMatch(/Nothing was changed.\n$/);
  expect(await store("get a")).toBe("late");
  const { undo, kept } = await json(`${restore} --yes`);
  expect([await store("get a"), kept]).toEqual(["early", []]);
  await ok(`${undo} --yes`);
  expect(await store("get a")).toBe("late");
});

it("does not replace readable data that it can't keep while one pod is pending, and never takes a kept copy for the latest backup", async () => {
  await store("put a last");
  const restore = `coracle restore whitewater --from backups/${(await readdir(inHome("backups")))[0]} --yes`;
  await writeFile(inHome("kept"), "");
  await ok("kubectl cordon -l kubernetes.io/hostname && kubectl delete pod whitewater-4");
  expect(await sh(restore)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("--no-backup"),
  });
  expect(await store("get a")).toBe("last");
  await rm(inHome("kept"));
  await ok("kubectl uncordon -l kubernetes.io/hostname");
  const { undo } = await json(restore);
  expect((await json("coracle restore whitewater --dry-run --backup-key key")).from).toContain("my%20backups");
  await ok(`${undo} --yes`);
  expect(await store("get a")).toBe("last");
});

it("down removes the agent, a plain up brings it back, and off ends it", async () => {
  await ok("coracle down whitewater");
  expect(await ok("kubectl get deployments -o name")).toBe("");
  expect((await json("coracle up whitewater")).backups.state).toBe("restorable");
  expect((await json("coracle up whitewater --backup-to off")).backups).toEqual({ state: "none" });
  expect(await ok("kubectl get deployments,pv,pvc,configmaps -o name")).not.toContain("backup");
});

it("up leaves a newer release alone", async () => {
  await ok("kubectl scale statefulset/whitewater --replicas=0");
  await ok("kubectl set image statefulset/whitewater whitewater=whitewater:99.0.0");
  expect(await sh("coracle up whitewater")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("release 99.0.0"),
  });
  expect(await ok("kubectl get statefulset/whitewater -o wide")).toContain("99.0.0");
});

it("the backups outlive the cluster, and are verified without one", async () => {
  await ok("coracle cluster delete --yes");
  expect((await json(`coracle backups whitewater --from ${URL}`)).stores).toHaveLength(1);
  expect((await sh(`coracle backups whitewater --from ${URL} --verify`)).code).toBe(1);
  expect((await json(`coracle backups whitewater --from ${URL} --verify --backup-key key`)).isOk).toBe(true);
  expect(await readdir(inHome("scratch"))).toEqual([]);
});
