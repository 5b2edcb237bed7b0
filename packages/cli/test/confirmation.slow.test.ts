/** Without a terminal, a destructive command suggests itself with `--yes`. That must be about the same data. */
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { tempDir } from "./temp-dir.ts";

const coracle = fileURLToPath(new URL("../../../coracle", import.meta.url));

it.each([
  "restore mezo --from 'my backup' --only mezo-node-2-0",
  "restore kvstore --context staging --timeout 900 --to-time 2026-01-01T00:00:00Z --no-backup",
  "cluster delete",
])("the command that `coracle %s` suggests keeps its options and its home", (words) => {
  const env = { ...process.env, CORACLE_HOME: tempDir() };
  const { stderr } = spawnSync("sh", ["-c", `"$0" ${words}`, coracle], { env, encoding: "utf8" });
  expect(stderr).toContain(` ${words} --yes`);
  expect(stderr).toContain(`: CORACLE_HOME=${env.CORACLE_HOME} `);
});
