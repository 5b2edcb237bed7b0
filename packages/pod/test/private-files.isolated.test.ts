import { chmod, mkdir, mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { privateFolder, setPrivateUmask } from "../src/private-files.ts";

const inKubernetes = { KUBERNETES_SERVICE_HOST: "10.0.0.1" };
const modeOf = async (path) => (await stat(path)).mode & 0o7777;

let base = "";
let umask = 0;
beforeEach(async () => {
  umask = process.umask(0o022);
  base = await mkdtemp(join(tmpdir(), "private-files-"));
});
afterEach(async () => {
  process.umask(umask);
  await rm(base, { recursive: true });
});

test.each([
  ["for its user alone", {}, 0o600],
  ["in Kubernetes for the volume's group too", inKubernetes, 0o660],
])("the umask makes new files accessible %s", async (_, env, mode) => {
  setPrivateUmask(env);
  await writeFile(join(base, "f"), "");
  expect(await modeOf(join(base, "f"))).toBe(mode);
});

test("privateFolder creates a folder and its missing parents with mode 0700", async () => {
  await privateFolder(join(base, "a", "b"), {});
  expect([await modeOf(join(base, "a")), await modeOf(join(base, "a", "b"))]).toEqual([0o700, 0o700]);
});

test("privateFolder restricts an existing folder to mode 0700, and keeps its content", async () => {
  const folder = join(base, "data");
  await mkdir(folder);
  await writeFile(join(folder, "f"), "kept");
  await privateFolder(folder, {});
  expect([await modeOf(folder), await readFile(join(folder, "f"), "utf8")]).toEqual([0o700, "kept"]);
});

test("privateFolder leaves the mode of a sticky or group-shared folder unchanged", async () => {
  const [shared, volume] = [join(base, "tmp"), join(base, "volume")];
  await mkdir(shared);
  await chmod(shared, 0o1777);
  await privateFolder(shared, {});
  await mkdir(volume);
  await chmod(volume, 0o2775);
  await privateFolder(volume, inKubernetes);
  expect([await modeOf(shared), await modeOf(volume)]).toEqual([0o1777, 0o2775]);
});
