import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, expect, it } from "vitest";
import { readClusterConfig } from "../src/cluster/cluster-config.ts";
import { tempDir } from "./temp-dir.ts";

let path: string;
beforeEach(() => {
  path = join(tempDir(), "config.yaml");
});

it("the cluster's settings come from config.yaml, and are empty if it is missing or empty", async () => {
  expect(await readClusterConfig(path)).toEqual({});
  await writeFile(path, "# nodes: 3\n");
  expect(await readClusterConfig(path)).toEqual({});
  await writeFile(path, "nodes: 3\n");
  expect(await readClusterConfig(path)).toEqual({ nodes: 3 });
});

it.each([
  ["nodez: 3", /config\.yaml has unknown settings: nodez\. Known: nodes/],
  ["- nodes", /config\.yaml must hold settings/],
  ["nodes: [", /config\.yaml is not YAML: .*line 1/s],
])("config.yaml is refused if it contains %j", async (text, why) => {
  await writeFile(path, text);
  await expect(readClusterConfig(path)).rejects.toMatchObject({
    name: "CliError",
    message: expect.stringMatching(why),
  });
});

it("an unreadable config.yaml is an error, and is not ignored", async () => {
  await mkdir(path);
  await expect(readClusterConfig(path)).rejects.toMatchObject({
    name: "CliError",
    message: expect.stringMatching(/can.t be read/),
  });
});
