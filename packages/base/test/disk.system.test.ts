import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { diskSpace, diskSpaceSync, freeBytesOn } from "../src/disk.ts";

it.runIf(process.platform === "linux")(
  "diskSpace reports the same total size as df, and less than that as free",
  async () => {
    const [, sizeKiB] = / (\d+) +\d+ +\d+ +\d+%/.exec(execFileSync("df", ["-Pk", "."], { encoding: "utf8" })) ?? [];
    for (const { totalBytes } of [await diskSpace("."), diskSpaceSync(".")])
      expect(Math.ceil(totalBytes / 1024)).toBe(Number(sizeKiB));
    expect(await freeBytesOn(".")).toBeLessThan(Number(sizeKiB) * 1024);
  },
);
