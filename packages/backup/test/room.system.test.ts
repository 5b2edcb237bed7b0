import { execFileSync } from "node:child_process";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { requireRoom } from "../src/pods/room.ts";

const folders = ["up", "down"].map((name) => ({ pod: { name, container: "member" }, dir: "DATADIR" }));

async function pipe({ name }, [, ...args], { output }) {
  if (name === "down") throw new TypeError("the container does not run");
  output.write(execFileSync(process.execPath, args, { env: { DATADIR: join(tmpdir(), "not/made/yet") } }));
  return { code: 0, stderr: "" };
}

it("a chain that does not fit is refused, with its size and the volume to enlarge", async () => {
  await expect(requireRoom({ pipe, log() {} }, folders, 2 ** 49)).rejects.toMatchObject({
    code: "full",
    message: expect.stringMatching(/needs about 512.* Nothing was changed\. Enlarge the volume of up by [\d.]+ TiB\./),
  });
});

it("a pod that does not run prevents no restore, and is named as not checked", async () => {
  const lines = [];
  await requireRoom({ pipe, log: (line) => lines.push(line) }, folders, 1000);
  expect(lines).toEqual([expect.stringContaining("is not checked on down,")]);
});
