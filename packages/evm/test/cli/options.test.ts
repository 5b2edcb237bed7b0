import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readGenesis } from "../../src/cli/genesis.ts";
import { readOptions } from "../../src/cli/options.ts";
import type { Output } from "../../src/cli/output.ts";

it("options that count seconds take a unit, and others don't", () => {
  const values = readOptions(["--block-time", "2m", "--state-interval", "5", "--accounts", "2m"]);
  const bounds = { min: 1, max: 1000 };
  expect([values.number("block-time", bounds), values.number("state-interval", bounds)]).toEqual([120, 5]);
  expect(() => values.number("accounts", bounds)).toThrow('not "2m"');
});

it("a genesis that schedules a fork by the wrong kind of key gets a warning", async () => {
  const dir = mkdtempSync(join(tmpdir(), "genesis-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, "genesis.json");
  const config = { chainId: 7, londonBlock: 0, daoForkBlock: 0, cancunTime: 0, pragueBlock: 0 };
  writeFileSync(file, JSON.stringify({ config, alloc: {} }));
  const notes = [];
  await readGenesis(file, dir, { note: (_, text) => void notes.push(text) } as Output);
  expect(notes).toEqual([
    `Warning: config.pragueBlock in ${file} has no effect. That fork is scheduled by pragueTime.`,
  ]);
});
