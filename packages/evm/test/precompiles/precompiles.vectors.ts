/** Runs geth's published cases for precompiles, from the folder `precompiles` of the one that ETHEREUM_TESTS names. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { ForkSchedule } from "../../src/forks/schedule.ts";
import { loadFastCurves } from "../../src/precompiles/fast.ts";
import { precompiles } from "../../src/precompiles/precompiles.ts";

await loadFastCurves();
const folder = join(process.env.ETHEREUM_TESTS ?? "", "precompiles");

const files = [
  ["ecRecover", 0x01, "osaka"],
  ["modexp", 0x05, "byzantium"],
  ["modexp_eip2565", 0x05, "berlin"],
  ["modexp_eip7883", 0x05, "osaka"],
  ["bn256Add", 0x06, "istanbul"],
  ["bn256ScalarMul", 0x07, "istanbul"],
  ["bn256Pairing", 0x08, "istanbul"],
  ["blake2F", 0x09, "osaka"],
  ["fail-blake2f", 0x09, "osaka"],
  ["pointEvaluation", 0x0a, "osaka"],
  ["blsG1Add", 0x0b, "osaka"],
  ["fail-blsG1Add", 0x0b, "osaka"],
  ["blsG1Mul", 0x0c, "osaka"],
  ["fail-blsG1Mul", 0x0c, "osaka"],
  ["blsG1MultiExp", 0x0c, "osaka"],
  ["fail-blsG1MultiExp", 0x0c, "osaka"],
  ["blsG2Add", 0x0d, "osaka"],
  ["fail-blsG2Add", 0x0d, "osaka"],
  ["blsG2Mul", 0x0e, "osaka"],
  ["fail-blsG2Mul", 0x0e, "osaka"],
  ["blsG2MultiExp", 0x0e, "osaka"],
  ["fail-blsG2MultiExp", 0x0e, "osaka"],
  ["blsPairing", 0x0f, "osaka"],
  ["fail-blsPairing", 0x0f, "osaka"],
  ["blsMapG1", 0x10, "osaka"],
  ["fail-blsMapG1", 0x10, "osaka"],
  ["blsMapG2", 0x11, "osaka"],
  ["fail-blsMapG2", 0x11, "osaka"],
  ["p256Verify", 0x100, "osaka"],
].map(([name, address, fork]) => ({ name, address, fork, path: join(folder, `${name}.json`) }));

const present = files.filter(({ path }) => existsSync(path));

it.runIf(existsSync(folder))("the precompiles' test vectors are present", () => {
  const missing = files.filter((file) => !present.includes(file)).map(({ name }) => name);
  if (missing.length > 0) process.stderr.write(`Not in ${folder}, so not run: ${missing.join(", ")}\n`);
  expect(present.length).toBeGreaterThan(0);
});

describe.each(present)("$name", ({ address, fork, path }) => {
  const table = precompiles(ForkSchedule.all(1n, fork).rules(1n, 1n));
  const precompile = table.get(address.toString(16).padStart(40, "0"));

  it("gives the expected output for the expected gas", { timeout: 300_000 }, () => {
    for (const { Name, Input, Expected, Gas, ExpectedError } of JSON.parse(readFileSync(path, "utf8"))) {
      const result = precompile(Uint8Array.from(Buffer.from(Input, "hex")), 10n ** 12n);
      if (ExpectedError) expect(result, Name).toBeUndefined();
      else
        expect([Name, result && toHex(result.output), result?.gasUsed]).toEqual([Name, `0x${Expected}`, BigInt(Gas)]);
    }
  });
});
