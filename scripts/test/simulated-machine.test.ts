import { runInThisContext } from "node:vm";
import { Random } from "@coracle/sim";
import { expect, it } from "vitest";
import { Directory, File, losePower } from "../../simulation/machine/files.ts";
import { Pairs } from "../../simulation/pairs.ts";
import { shareCode } from "../../simulation/shared-code.ts";
import { shrink } from "../../simulation/shrink.ts";

/** What a file may hold after a power loss, or undefined if it may be gone. */
function outcomes(change) {
  const found = Array.from({ length: 200 }, (_, seed) => {
    const [volume, file] = [new Directory(), new File()];
    volume.set("file", file);
    change(file, volume);
    losePower(volume, new Random(seed));
    return volume.get("file")?.read().toString();
  });
  return [...new Set(found)].sort();
}

it("a power loss keeps what was synced, and a part of the rest that may be torn", () => {
  const kept = outcomes((file, volume) => {
    file.write(0, Buffer.from("ab"));
    file.sync();
    volume.sync();
    file.write(1, Buffer.from("XY"));
  });
  expect(kept).toEqual(["aX", "aXY", "ab"]);
});

it("a power loss may take a synced file whose folder was not synced", () => {
  expect(outcomes((file) => file.sync([file.write(0, Buffer.from("a"))]))).toEqual(["a", undefined]);
});

it("a failing sequence shrinks to the steps that it needs, without their mishaps", async () => {
  const fails = async (steps) => (/snapshot.*old-all/.test(steps.join(" ")) ? steps : undefined);
  const steps = "backup failover+snapshot rollout compact backup old-all!kill".split(" ");
  expect(await shrink(steps, fails)).toEqual(["snapshot", "old-all"]);
});

it("processes share the classes of a bundle, and no data", async () => {
  const bundle = `import { sep } from "node:path";
var __esmMin = (fn) => () => fn && fn((fn = 0));
var count, seen, Plain, Registry, next;
function init_module() {
  return (init_module = __esmMin(() => {
    count = 0;
    seen = [];
    Plain = class { add(count) { seen.push(count); } };
    Registry = class { static all = []; };
    next = () => ({ count: ++count, seen, sep, Plain, all: Registry.all });
  }))();
}
init_module();
process.step = () => { new Plain().add("x"); return next(); };`;
  const code = runInThisContext(shareCode(bundle))(() => ({ sep: "/" }));
  const processes = [[{}], [{}]];
  for (const variables of processes) {
    code.enter(variables);
    await code.start();
  }
  const [, first, second] = [0, 0, 1].map((at) => {
    code.enter(processes[at]);
    return processes[at][0].step();
  });
  expect([first, second]).toMatchObject([
    { count: 2, seen: ["x", "x"], sep: "/" },
    { count: 1, seen: ["x"] },
  ]);
  expect(first.Plain).toBe(second.Plain);
  expect(first.all).not.toBe(second.all);
});

it("the report of a search names the kinds of steps that never followed each other within a run", () => {
  const pairs = new Pairs();
  pairs.add(["backup", "old-all:accept,0!kill", "backup+failover"]);
  pairs.add(["failover", "failover"]);
  expect(pairs.report(["backup", "failover", "old-all", "reshard"]).text.split("\n")).toEqual([
    "3 kinds of steps were played. Of their 9 pairs, 5 never occurred.",
    "Never played: reshard",
    "Never after backup: backup failover",
    "Never after failover: backup old-all",
    "Never after old-all: old-all",
  ]);
});
