import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { PodConfigFiles } from "../../src/network/pod-config-files.ts";
import { followFile } from "../../src/network/preload/follow-file.ts";
import { tempDir } from "../temp-dir.ts";

const missingFolder = (): string => join(tempDir(), "live");

it("the file follower polls a file that can't be watched, and reports only changes", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const dir = missingFolder();
  const file = join(dir, "faults.json");
  const followed = followFile(file, "absent");
  const seen: string[] = [];
  followed.onChange(() => seen.push(followed.current()));
  mkdirSync(dir);
  writeFileSync(file, '"present"');
  vi.advanceTimersByTime(1000);
  rmSync(file);
  vi.advanceTimersByTime(1000);
  expect(seen).toEqual(["present", "absent"]);
});

it("a settings file for pods is written again after a failed write", () => {
  const dir = missingFolder();
  const files = new PodConfigFiles(dir);
  const texts = new Map([[join(dir, "policy.json"), "1"]]);
  rmSync(dir, { recursive: true });
  expect(() => files.replaceAll(texts)).toThrow(/ENOENT/);
  mkdirSync(dir);
  files.replaceAll(texts);
  expect(readFileSync(join(dir, "policy.json"), "utf8")).toBe("1");
});
