import { spawnSync } from "node:child_process";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";

const dir = tempDir(beforeEach, afterEach);

it.each([
  ["jwtSecret", "node/jwt-secret.js"],
  ["readOrCreateKey", "prover/key.js"],
  ["nodeKeyIn", "sequencer/node-files.js"],
])("%s creates its secret after a first start that could write no byte", async (name, module) => {
  const url = new URL(`../dist/${module}`, import.meta.url).href;
  const script = `import(process.argv[1]).then((loaded) => loaded.${name}(process.argv[2], "jwt.hex"))`;
  const first = spawnSync("sh", ["-c", 'ulimit -f 0; exec "$@"', "sh", process.execPath, "-e", script, url, dir]);
  expect(String(first.stderr)).toContain("EFBIG");

  const { [name]: secretIn } = await import(url);
  const secret = await secretIn(dir, "jwt.hex");
  expect(secret).toHaveLength(32);
  expect([...(await secretIn(dir, "jwt.hex"))]).toEqual([...secret]);
});
