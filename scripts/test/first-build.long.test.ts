/** A new clone builds only what is used. The clone shares this checkout's installed packages. */
import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { program } from "@coracle/testing";
import { expect, it, onTestFinished } from "vitest";
import { manifestOf, root, workspaceDirs } from "../build/workspaces.mjs";

function cloneInto(dir) {
  const filter = (path) => !/\/(dist|test|node_modules)$/.test(path);
  const own = ["coracle", "package.json", "package-lock.json", "tsconfig.base.json", "scripts", ...workspaceDirs];
  mkdirSync(join(dir, "node_modules"));
  for (const path of [...own, "node_modules/@coracle", "node_modules/.coracle-packages"])
    cpSync(join(root, path), join(dir, path), { recursive: true, verbatimSymlinks: true, filter });
  const shared = readdirSync(join(root, "node_modules"))
    .filter((name) => !/^(\.|@coracle$)/.test(name))
    .map((name) => `node_modules/${name}`);
  for (const path of [...shared, ...workspaceDirs.map((home) => `${home}/node_modules`)])
    if (existsSync(join(root, path))) symlinkSync(join(root, path), join(dir, path));
}

it.skipIf(!program("kubectl"))("a system is built when its first pod starts", { timeout: 400_000 }, async () => {
  const dir = mkdtempSync(join(tmpdir(), "coracle-clone-"));
  const env = { ...process.env, CORACLE_HOME: join(dir, "home"), KUBECONFIG: join(dir, "home/kubeconfig") };
  const sh = async (line) => (await promisify(execFile)("sh", ["-c", line], { cwd: dir, env })).stdout.trim();
  const builtSystems = () =>
    readdirSync(join(dir, "systems")).filter((name) => existsSync(join(dir, "systems", name, "dist")));
  onTestFinished(() => sh("./coracle cluster stop").then(() => rmSync(dir, { recursive: true })));
  cloneInto(dir);

  await sh("./coracle cluster start --isolation plain");
  expect(builtSystems()).toEqual([]);

  await sh("kubectl run first --image=coracle/whitewater --restart=Never -- --version");
  await sh("kubectl wait pod/first --for='jsonpath={.status.phase}=Succeeded' --timeout=200s");
  expect(await sh("kubectl logs first")).toBe(manifestOf(".").version);
  expect(builtSystems()).toEqual(["whitewater"]);
});
