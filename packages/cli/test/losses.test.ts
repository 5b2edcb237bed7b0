import { readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { KubeError } from "@coracle/kube";
import { expect, it, vi } from "vitest";
import { findLosses } from "../src/losses/find.ts";
import { keepCopies } from "../src/losses/keep.ts";
import { retainVolumes } from "../src/losses/retain.ts";
import { tempDir } from "./temp-dir.ts";

const context = { namespace: "shop", log: vi.fn() };
const keys = [{ kind: "keys", text: "A wallet." }];
const failing = (name: string) => `export async function ${name}() { throw new Error("no pod"); }`;

async function serviceWith(source: string) {
  const dir = tempDir();
  const backup = join(dir, "backup.mjs");
  await writeFile(backup, source);
  const deployment = { system: { name: "db", backup }, items: [] };
  return {
    deployment,
    keep: (options = {}) => keepCopies({ home: { dir }, context: "real" }, deployment, context, keys, options),
  };
}

it("a module that fails counts as losing everything, and stops a restore", async () => {
  const { deployment } = await serviceWith(failing("findLosses") + failing("saveKeys"));
  expect(await findLosses(deployment, context, { kind: "delete" })).toMatchObject([{ kind: "data" }, { kind: "keys" }]);
  await expect(findLosses(deployment, context, { kind: "restore" })).rejects.toThrow("no pod");
});

it("keys are saved in a private folder, even with --no-backup", async () => {
  const { keep } = await serviceWith(`import { writeFile } from "node:fs/promises";
    export const saveKeys = (_, { folder, contextFlag }) => writeFile(folder + "/key", "secret").then(() => ({ text: contextFlag }));`);
  const [{ folder, text }] = await keep({ skipsBackup: true });
  expect(await readFile(join(folder, "key"), "utf8")).toBe("secret");
  expect((await stat(folder)).mode & 0o777).toBe(0o700);
  expect(text).toContain(`${folder}\n --context real`);
  expect(context.log).toHaveBeenLastCalledWith(`saved in ${folder}`);
});

it("only --delete-keys goes on if the keys can't be saved", async () => {
  const { keep } = await serviceWith(failing("saveKeys"));
  await expect(keep({ skipsBackup: true })).rejects.toThrow(/no pod.*Nothing was changed.*--delete-keys/s);
  expect(await keep({ deletesKeys: true })).toEqual([]);
});

it("a restore stops if its copy fails on this machine, and goes on if no member can be read", async () => {
  const options = { deletesKeys: true, stopsAtLocalFailure: true };
  const keepData = async (source: string) => {
    const { deployment } = await serviceWith(source);
    return keepCopies({ home: { dir: tempDir() } }, deployment, context, [{ kind: "data" }], options);
  };
  const full =
    'export async function save() { throw new Error("not copied", { cause: Object.assign(new Error(), { code: "ENOSPC" }) }); }';
  await expect(keepData(full)).rejects.toThrow(/Nothing was changed.*--no-backup/);
  using stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  expect(await keepData(failing("save"))).toEqual([]);
  expect(stderr.mock.calls).toEqual([["The present data of db could not be backed up: no pod\n"]]);
});

it("a volume with the last copy stops a user who may not patch it, unless it is retained already", async () => {
  const claim = { namespace: "shop", object: { metadata: { name: "data" }, spec: { volumeName: "v" } } };
  const retain = (persistentVolumeReclaimPolicy: string) => {
    const kube = {
      patch: () => Promise.reject(new KubeError("forbidden", "no")),
      get: async () => ({ spec: { persistentVolumeReclaimPolicy } }),
    };
    return retainVolumes({ home: { dir: tempDir() }, context: "c" }, kube, [claim], { isLastCopy: true });
  };
  await expect(retain("Delete")).rejects.toThrow(/nothing was deleted.*--no-backup/);
  expect(await retain("Retain")).toMatchObject([{ kind: "volumes" }]);
});
