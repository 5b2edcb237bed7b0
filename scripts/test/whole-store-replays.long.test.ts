/** Given steps in the simulation of a whole store. Most of these sequences have once shown a fault. */
import { expect, it } from "vitest";
import { simulate, TIMEOUT } from "./simulate.ts";

it.each(["whitewater", "kvstore"])(
  "the same seed gives %s the same trace, also after another run",
  TIMEOUT,
  async (system) => {
    const steps = ["--system", system, "--play", "power-loss:1,all empty-all:restore!kill"];
    const [alone, second] = await Promise.all([
      simulate("--seed", "2", ...steps),
      simulate("--seed", "1", "--seeds", "2", ...steps),
    ]);
    const traces = second.match(/trace \w+/g);
    expect(new Set(traces).size).toBe(2);
    expect(alone).toContain(traces[1]);
  },
);

it.each([
  ["whitewater", "snapshot old-all:restore,0 old-all:accept,0 old-one:1,0 restore-newest"],
  ["whitewater", "snapshot swap-all:accept,0 backup swap-all:accept,0 restore-time:1"],
  ["whitewater", "snapshot move empty-all:accept disaster old-all:accept,0"],
  ["whitewater", "snapshot swap-all:restore,0 standby swap-all:accept,0 wait:60 move"],
  ["whitewater", "rehearse move!agent move empty-all:restore abandon-move disaster"],
  ["whitewater", "move agent-off empty-all:restore agent-on move empty-all:accept"],
  ["whitewater", "empty-standby:3 move agent-off empty-most:0 agent-on reinstall:1 members:4 empty-most:1!kill"],
  ["whitewater", "move wait:20 move reinstall:1"],
  ["whitewater", "restore-closed"],
  ["whitewater", "snapshot old-all:accept,0 empty-most:1"],
  ["whitewater", "empty-all:restore standby"],
  ["whitewater", "members:4 empty-most:0 snapshot:cold empty-most:0 members:5 swap-all:accept,0"],
  ["kvstore", "restore-closed"],
  ["kvstore", "reshard:2 snapshot reinstall:0 old-shard:accept,0,0"],
  ["kvstore", "reshard:2 snapshot reinstall:0 old-shard:accept,0,1"],
  ["kvstore", "members:2 reinstall:0 snapshot:cold members:4 swap-all:accept,0"],
  ["kvstore", "members:2 empty-all:accept snapshot reshard:2 old-all:accept,0"],
  ["kvstore", "members:4 snapshot empty-all:restore reshard:2 old-shard:restore,0,1 old-shard:accept,0,1"],
  ["kvstore", "reshard:2 reshard:1 snapshot reshard:2 old-shard:restore,0,0"],
  ["kvstore", "reshard:2 snapshot disaster old-all:accept,0"],
  ["kvstore", "members:4 compact+members:2"],
  ["kvstore", "reshard:2 copy-one:2,0 reshard:1 move"],
  ["kvstore", "empty-standby:3 reinstall:0,written standby move"],
  ["kvstore", "reshard:2 empty-standby:3,last reshard:1 move"],
  ["kvstore", "standby reshard:2 move empty-shard:restore,1 empty-shard:restore,1"],
])("%s gets through %s", TIMEOUT, async (system, steps) => {
  const printed = await simulate("--system", system, "--seed", "1", "--play", steps);
  expect(printed).toContain(`no fault in ${steps.split(" ").length} steps`);
});
