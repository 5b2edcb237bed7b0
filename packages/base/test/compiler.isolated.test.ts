import { readFileSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { expect, it, vi } from "vitest";
import { holdBackCompiler, postponeCompiler } from "../src/compiler.ts";
import { CpuPressure } from "../src/cpu-pressure.ts";

vi.mock("node:v8", () => ({ setFlagsFromString: vi.fn() }));
vi.mock("node:fs", () => ({ readFileSync: vi.fn() }));

it("the compiler is postponed while the process is starved, also beyond a storm", () => {
  vi.useFakeTimers({ toFake: ["performance", "setInterval", "clearInterval"] });
  vi.spyOn(process, "execArgv", "get").mockReturnValue([]);
  let [waitedMs, isWaiting] = [0, true];
  readFileSync.mockImplementation(() => {
    waitedMs += isWaiting ? 900 : 0;
    return `1 ${waitedMs * 1e6} 1`;
  });
  const stopped = new AbortController();
  new CpuPressure().watch(stopped.signal, postponeCompiler);
  vi.advanceTimersByTime(5000);
  holdBackCompiler(stopped, true);
  holdBackCompiler(stopped, false);
  for (isWaiting of [false, true]) vi.advanceTimersByTime(5000);
  stopped.abort();
  const thresholds = setFlagsFromString.mock.calls.map(([flag]) => Number(flag.split("=")[1]));
  expect(thresholds).toEqual([60_000, 3000, 60_000, 3000]);
});
