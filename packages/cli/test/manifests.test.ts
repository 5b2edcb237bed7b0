import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, describe, expect, it } from "vitest";
import { readManifests } from "../src/objects/manifests.ts";
import { inApplyOrder } from "../src/objects/order.ts";
import { tempDir } from "./temp-dir.ts";

let dir: string;
beforeEach(() => {
  dir = tempDir();
});

const object = (kind: string, name: string): string => `apiVersion: v1\nkind: ${kind}\nmetadata: {name: ${name}}\n`;
const names = async (path: string): Promise<string[]> =>
  (await readManifests(path)).map(({ metadata }) => metadata.name);

describe("readManifests", () => {
  it("reads every document of every manifest file of a folder, by name", async () => {
    await writeFile(join(dir, "b.yml"), object("Pod", "third"));
    await writeFile(join(dir, "a.yaml"), `${object("Pod", "first")}---\n# nothing\n---\n${object("Pod", "second")}`);
    await writeFile(
      join(dir, "c.json"),
      '{"apiVersion":"v1","kind":"List","items":[{"apiVersion":"v1","kind":"Pod","metadata":{"name":"fourth"}}]}',
    );
    await writeFile(join(dir, "README.md"), "not a manifest");
    expect(await names(dir)).toEqual(["first", "second", "third", "fourth"]);
    expect(await names(join(dir, "b.yml"))).toEqual(["third"]);
  });

  it("reads YAML merge keys and booleans as kubectl does", async () => {
    const rest = `base: &base {a: no, b: On, c: "no", d: 2024-01-02, e: nothing}\nspec: {<<: *base, b: off, f: Y}\n`;
    await writeFile(join(dir, "a.yaml"), object("Pod", "first") + rest);
    expect(await readManifests(dir)).toMatchObject([
      { base: { b: true }, spec: { a: false, b: false, c: "no", d: "2024-01-02", e: "nothing", f: true } },
    ]);
  });

  it("follows the resources of a kustomization", async () => {
    await mkdir(join(dir, "base"));
    await writeFile(join(dir, "base", "x.yaml"), object("Pod", "based"));
    await writeFile(join(dir, "ignored.yaml"), object("Pod", "ignored"));
    await writeFile(join(dir, "kustomization.yaml"), "resources: [base]\n");
    expect(await names(dir)).toEqual(["based"]);
  });

  it("parses file modes in manifests as kubectl does", async () => {
    await writeFile(join(dir, "x.yaml"), `${object("Secret", "x")}\nmodes: [0440, 288, "0440"]\n`);
    expect(await readManifests(dir)).toMatchObject([{ modes: [0o440, 288, "0440"] }]);
  });

  it("gives containers the images that a kustomization names, as kustomize does", async () => {
    const images = ["reg:5000/a/tool:1", "tool", "tool@sha256:ab", "other:1"].map((image, n) => ({
      name: `c${n}`,
      image,
    }));
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "x" }, spec: { containers: images } };
    await writeFile(join(dir, "pod.json"), JSON.stringify(pod));
    const changes = [
      { name: "tool", newName: "ghcr.io/me/tool", newTag: "2" },
      { name: "reg:5000/a/tool", newName: "mine" },
    ];
    await writeFile(join(dir, "Kustomization"), JSON.stringify({ resources: ["pod.json"], images: changes }));
    const [found] = await readManifests(dir);
    const { containers } = (found as unknown as typeof pod).spec;
    expect(containers.map(({ image }) => image)).toEqual([
      "mine:1",
      "ghcr.io/me/tool:2",
      "ghcr.io/me/tool:2",
      "other:1",
    ]);
  });

  it.each([
    ["a missing path", undefined, /does not exist/],
    ["no objects", "# empty\n", /holds no Kubernetes objects/],
    ["broken YAML", "a: [1\n", /broken\.yaml: [\s\S]*line \d+[\s\S]*Nothing was applied/],
    ["something else", "hello: world\n", /without apiVersion, kind, metadata\.name/],
  ])("reports what is wrong with %s", async (_, text, message) => {
    const path = join(dir, "broken.yaml");
    if (text !== undefined) await writeFile(path, text);
    await expect(readManifests(path)).rejects.toThrow(message);
  });
});

describe("inApplyOrder", () => {
  it("puts referenced kinds first and keeps the order within a kind", () => {
    const objects = ["CronJob", "Widget", "StatefulSet", "Service", "ConfigMap", "Namespace", "Service"].map(
      (kind, n) => ({ kind, n }),
    );
    expect(inApplyOrder(objects).map(({ kind, n }) => `${kind}${n}`)).toEqual([
      "Namespace5",
      "ConfigMap4",
      "Service3",
      "Service6",
      "StatefulSet2",
      "CronJob0",
      "Widget1",
    ]);
  });
});
