import { closeSync } from "node:fs";
import { stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, describe, expect, it } from "vitest";
import { openHome } from "../src/cluster/home-folder.ts";
import { tempDir } from "./temp-dir.ts";

let base = "";
beforeEach(() => {
  base = tempDir();
});

const homeIn = (dir: string) => ({ dir, daemonLog: join(dir, "cluster.log") });

describe("Coracle's home folder", () => {
  it("is created with its ancestors, accessible to its owner only", async () => {
    const dir = join(base, "a", "b");
    closeSync(openHome(homeIn(dir)));
    expect((await stat(dir)).mode & 0o777).toBe(0o700);
  });

  it("is refused with a clear message if its path leads through a file", async () => {
    await writeFile(join(base, "file"), "");
    expect(() => openHome(homeIn(join(base, "file", "x")))).toThrow(
      /^Coracle can't keep its files in .*file\/x \(.*\)\. Nothing was started\. Set CORACLE_HOME to a folder that you may write to\.$/,
    );
  });

  it.skipIf(process.platform !== "linux")("is refused, not retried forever, where no folder can be created", () => {
    expect(() => openHome(homeIn("/proc/no/such"))).toThrow("Set CORACLE_HOME");
  });
});
