import { spawnSync } from "node:child_process";
import { readlink, symlink } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

const dir = tempDir(beforeEach, afterEach);

describe.each([
  ["jwt.hex", "jwtSecret", "node/jwt-secret.js"],
  ["prover.key", "readOrCreateKey", "prover/key.js"],
  ["node.key", "nodeKeyIn", "sequencer/node-files.js"],
])("%s", (file, name, module) => {
  const url = new URL(`../dist/${module}`, import.meta.url).href;
  const readSecret = async () => [...(await (await import(url))[name](dir, file))];

  it("is created after a first start that could write no byte", async () => {
    const script = `import(process.argv[1]).then((loaded) => loaded.${name}(process.argv[2], "${file}"))`;
    const first = spawnSync("sh", ["-c", 'ulimit -f 0; exec "$@"', "sh", process.execPath, "-e", script, url, dir]);
    expect(String(first.stderr)).toContain("EFBIG");

    const secret = await readSecret();
    expect(secret).toHaveLength(32);
    expect(await readSecret()).toEqual(secret);
  });

  it("is not replaced if it is a broken symbolic link", async () => {
    await symlink("unmounted/secret", join(dir, file));
    await expect(readSecret()).rejects.toMatchObject({ code: "ENOENT" });
    expect(await readlink(join(dir, file))).toBe("unmounted/secret");
  });
});
