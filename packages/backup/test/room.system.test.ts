import { execFileSync } from "node:child_process";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { requireRoom, requireRoomOfStopped } from "../src/pods/room.ts";

const folders = ["up", "down"].map((name) => ({ pod: { name, container: "member" }, dir: "DATADIR" }));

async function pipe({ name }, [, ...args], { output }) {
  if (name === "down") throw new TypeError("the container does not run");
  output.write(execFileSync(process.execPath, args, { env: { DATADIR: join(tmpdir(), "not/made/yet") } }));
  return { code: 0, stderr: "" };
}

const contextOf = (ready: string) => ({
  pipe,
  log() {},
  kube: { get: async () => ({ status: { phase: "Running", conditions: [{ type: "Ready", status: ready }] } }) },
});

it("a chain that does not fit is refused, with its size and the volume to enlarge", async () => {
  await expect(requireRoom(contextOf("False"), folders, 2 ** 49)).rejects.toMatchObject({
    code: "full",
    message: expect.stringMatching(/needs about 512.* Nothing was changed\. Enlarge the volume of up by [\d.]+ TiB\./),
  });
});

it("a pod that is down is checked later, through a temporary pod", async () => {
  const options = { uncheckedRoom: new Map() };
  await requireRoom(contextOf("False"), folders.slice(1), 2 ** 49, options);
  const check = (folder) => requireRoomOfStopped(contextOf("False"), options, folder, (use) => use("temporary"));
  await check(folders[0]);
  await expect(check(folders[1])).rejects.toThrow("Enlarge the volume of down by");
});

it.each([
  ["exec is forbidden", () => Promise.reject(new Error("exec is forbidden"))],
  ["EIO", async () => ({ code: 1, stderr: "EIO" })],
  ["the command ended with 0, and named no size", async () => ({ code: 0, stderr: "" })],
])("a ready pod that does not tell its room stops the restore: %s", async (reason, pipe) => {
  await expect(requireRoom({ ...contextOf("True"), pipe }, folders, 1)).rejects.toThrow(
    `up can't be checked: ${reason}`,
  );
});
