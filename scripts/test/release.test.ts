import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { PLACEHOLDER, releasePlan, withActions } from "../release/plan.mjs";
import { outdatedFiles, releaseOf } from "../release/version.mjs";

const url = "https://git.example/owner/name";

function planOf(manifests: Record<string, object>, rootName?: string) {
  const dir = mkdtempSync(join(tmpdir(), "coracle-release-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const folder of ["packages", "systems", ...Object.keys(manifests)])
    mkdirSync(join(dir, folder), { recursive: true });
  for (const [folder, manifest] of Object.entries(manifests))
    writeFileSync(join(dir, folder, "package.json"), JSON.stringify(manifest));
  return releasePlan(dir, url, rootName);
}

it("this checkout can be released", () => expect(releasePlan(root, url).problems).toEqual([]));

it("a release publishes dependencies first and nothing private, each package with its repository", () => {
  const version = "1.0.0-rc.1";
  const { packages, problems } = planOf({
    "": { name: "whole", version },
    "packages/a": { name: "a", version, dependencies: { b: version, ws: "8" }, devDependencies: { c: "*" } },
    "packages/b": { name: "b", version },
    "packages/c": { name: "c", private: true },
  });
  const repository = { type: "git", url: `git+${url}.git` };
  expect(problems).toEqual([]);
  expect(packages.map(({ manifest, tag }) => [manifest.name, manifest.repository, tag])).toEqual([
    ["b", { ...repository, directory: "packages/b" }, "next"],
    ["a", { ...repository, directory: "packages/a" }, "next"],
    ["whole", repository, "next"],
  ]);
});

it("a release refuses a package with another version, or one that could not be installed", () => {
  const { problems } = planOf({
    "": { name: "whole", version: "1.1.0" },
    "packages/a": { name: "a", version: "1.0.0", dependencies: { c: "*" } },
    "packages/c": { name: "c", private: true },
  });
  expect(problems).toEqual([
    "a has the version 1.0.0, but the release has 1.1.0.",
    "a depends on c, which is private.",
  ]);
});

it.each([
  ["stage stage stage", [], [], []],
  ["approve stage stage", [PLACEHOLDER], ["2.0.0"], []],
  ["stage hold hold", [PLACEHOLDER], [], ["1.0.0"]],
  ["skip publish publish", [PLACEHOLDER, "2.0.0"], [], ["1.0.0"]],
])("a release stages new packages, and publishes none that needs one: %s", (actions, published, staged, ofOthers) => {
  const packages = Object.entries({ a: {}, b: { a: "*" }, c: { b: "*" } }).map(([name, dependencies]) => ({
    manifest: { name, version: "2.0.0", dependencies },
  }));
  const versionsOf = (name: string) => (name === "a" ? { published, staged } : { published: ofOthers, staged: [] });
  expect(withActions(packages, versionsOf).map(({ action }) => action)).toEqual(actions.split(" "));
});

it("a release can publish the root package under another name", () => {
  const { packages } = planOf(
    { "": { name: "whole", version: "1.0.0" }, "packages/a": { name: "a", version: "1.0.0" } },
    "@me/whole",
  );
  expect(packages.map(({ manifest }) => manifest.name)).toEqual(["a", "@me/whole"]);
});

it.runIf(existsSync(join(root, ".git")))(
  "packages, manifests and guides name this release, and follow the next",
  () => {
    expect(outdatedFiles(root, releaseOf(root))).toEqual([]);
    const next = outdatedFiles(root, "9.0.0-rc.1");
    const textOf = (file: string) => next.find(({ path }) => path === file)?.text;
    expect(textOf("systems/kvstore/k8s/statefulset.yaml")).toContain("image: coracle/kvstore:9.0.0-rc.1\n");
    for (const file of ["packages/cli/package.json", "systems/blockchain/k8s/Kustomization"])
      expect(textOf(file)).not.toContain(releaseOf(root));
  },
);
