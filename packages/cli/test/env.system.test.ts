import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";

const coracle = fileURLToPath(new URL("../../../coracle", import.meta.url));

it("coracle env puts the systems' commands on the PATH, and no development tool", () => {
  const env = { ...process.env, CORACLE_HOME: join(tmpdir(), "coracle-no-home") };
  const printed = execFileSync(coracle, ["env", "--json"], { env, encoding: "utf8", stdio: "pipe" });
  const names = (JSON.parse(printed).pathPrefix as string[]).flatMap((folder) => readdirSync(folder));
  expect(names).toEqual(expect.arrayContaining(["coracle", "kvstore", "whitewater", "bitcoind", "evm", "mojave-node"]));
  expect(names.filter((name) => ["tsc", "vitest", "biome", "solcjs"].includes(name))).toEqual([]);
});
