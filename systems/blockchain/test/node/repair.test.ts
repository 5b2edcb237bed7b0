import { mkdirSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import { Quarantine } from "@coracle/base/integrity";
import { expect, it } from "vitest";
import { countRun } from "../../src/node/repair/crash-loop.ts";
import { repairProgress } from "../../src/node/repair/progress.ts";
import { installReplacement } from "../../src/node/repair/replacement.ts";
import { newTempDir } from "../support/temp-dir.ts";

const at = (height) => ({ height, work: BigInt(height + 1) });
const peer = (startHeight, bestHeight?, heightsInFlight = []) => ({
  isReady: true,
  startHeight,
  bestHeight,
  heightsInFlight,
});

it.each([
  ["there is no peer", "waiting", at(9), at(9), []],
  ["the peer is empty too", "waiting", at(0), undefined, [peer(0)]],
  ["the peer has pruned its blocks", "waiting", at(0), at(500), [peer(500, 500, [499])]],
  ["the peer has less than was lost", "waiting", at(8), at(9), [peer(8, 8)]],
  ["more headers are to come", "waiting", at(2000), undefined, [peer(3000, 2000)]],
  ["one of two peers has more", "waiting", at(5), at(5), [peer(5, 5), peer(9, 9)]],
  ["blocks are on their way", "fetching", at(5), at(9), [peer(9, 9, [6])]],
  ["all is fetched", "complete", at(9), at(9), [peer(0), peer(7, 9)]],
])("if %s, a repair is %s", (_, progress, tip, lost, peers) => {
  expect(repairProgress(tip, lost, peers)).toBe(progress);
});

it.each([0, 1, 2])("a replacement is installed after a crash at step %i, and never without approval", async (step) => {
  const dir = await newTempDir();
  for (const name of ["chain/old", "filters/old", "repair/chain/new", "repair/filters/new"])
    mkdirSync(join(dir, name), { recursive: true });
  const contents = (...names) => names.flatMap((name) => readdirSync(join(dir, name)));
  const quarantine = await Quarantine.open(dir);
  await quarantine.markDamaged({ file: "chain", problem: "it is bad" });
  await installReplacement(dir, "chain", quarantine);
  expect(contents("chain", "filters")).toEqual(["old", "old"]);
  await quarantine.approve();
  if (step >= 1) await quarantine.setAside(["chain", "filters"]);
  if (step >= 2) renameSync(join(dir, "repair/chain"), join(dir, "chain"));
  await installReplacement(dir, "chain", await Quarantine.open(dir));
  expect(contents("chain", "filters", "quarantine/1/chain")).toEqual(["new", "new", "old"]);
});

it("three runs without an orderly stop are a crash loop", async () => {
  const dir = await newTempDir();
  const runs = [];
  while (runs.length < 4) runs.push(await countRun(dir));
  for (const run of runs) await run.end();
  runs.push(await countRun(dir));
  await runs[4].end();
  expect(runs.map(({ isCrashLoop }) => isCrashLoop)).toEqual([false, false, false, true, false]);
});
