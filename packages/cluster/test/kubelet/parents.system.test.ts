/** Folders above a container's mounts, where it has no private root. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, it } from "vitest";
import { linkParents } from "../../src/kubelet/isolation/parents.ts";
import { mapPaths } from "../../src/kubelet/isolation/plain.ts";
import { tempDir } from "../temp-dir.ts";

let dir: string;
beforeEach(() => {
  dir = tempDir();
});

function mount(mountPath: string, volume: string) {
  const hostPath = join(dir, volume);
  mkdirSync(hostPath);
  writeFileSync(join(hostPath, "name"), volume);
  return { mountPath, hostPath, isReadOnly: false, isFile: false };
}

const own = (path: string): string => join(dir, "own", path);

it("without Linux namespaces, volumes are reachable from their mount paths' parent, also after a restart", async () => {
  const mounts = [mount("/coracle-app/home/config", "config"), mount("/coracle-app/home/data", "data")];
  await linkParents(mounts, own);
  const home = mapPaths("/coracle-app/home", [...(await linkParents(mounts, own)), ...mounts]);
  expect(["config", "data"].map((name) => readFileSync(join(home, name, "name"), "utf8"))).toEqual(["config", "data"]);
});

it("without namespaces, the folder above a container's mounts never hides a host folder or another volume", async () => {
  const mounts = [mount("/usr/coracle-app", "a"), mount("/coracle-app", "b"), mount("/coracle-app/x/y", "c")];
  expect(await linkParents(mounts, own)).toEqual([]);
});
