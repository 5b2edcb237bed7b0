import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { findLosses, restore, save } from "../src/backup.ts";

const parent = tempDir(beforeEach, afterEach);
/** No pod answers through the API server's proxy. */
const raw = () => Promise.reject(new Error("connection refused"));

it("a backup waits for a ready member, as during an election", async () => {
  const statuses = ["False", "False", "True"];
  const list = async () => ({
    items: [
      {
        metadata: { name: "whitewater-0" },
        status: { phase: "Running", conditions: [{ type: "Ready", status: statuses.shift() }] },
      },
    ],
  });
  const context = {
    kube: { list, raw },
    namespace: "default",
    log() {},
    pipe: async () => ({ code: 1, stderr: "reached" }),
  };
  await expect(save(context, { parent })).rejects.toThrow("whitewater-0 could not be copied: reached");
});

it.each([
  ["shows the member's progress", "--replace --progress", ["1 MiB sent"]],
  ["works with an older member, which reports no progress", "--replace", []],
])("a restore %s", async (_, help, progress) => {
  await writeFile(join(parent, "store"), ["data", createHash("sha256").update("data").digest()]);
  const status = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };
  const lines = [];
  const context = {
    kube: { list: async () => ({ items: [{ metadata: { name: "whitewater-0" }, status }] }) },
    log: (line) => lines.push(line),
    async pipe(_pod, command, { input, output }) {
      if (input) await text(input);
      if (command.includes("--progress")) output.write('{"progress":"1 MiB sent"}\n');
      output.write(command.includes("--help") ? help : '{"keys":3,"revision":4}\n');
      return { code: 0, stderr: "" };
    },
  };
  expect(await restore(context, { folder: parent, only: undefined })).toMatchObject({ keys: 3, revision: 4 });
  expect(lines).toEqual(["restoring through whitewater-0", ...progress]);
});

/** Voters `w-0`, `w-1` and so on, each further than the one before. Only `status` succeeds in them. */
function clusterWith(readiness) {
  const members = readiness.map((_, n) => ({ name: `w-${n}`, role: "follower" }));
  const items = members.map(({ name }, n) => ({
    metadata: { name },
    status: { conditions: [{ type: "Ready", status: readiness[n] ? "True" : "False" }] },
  }));
  return {
    kube: { list: async () => ({ items }), raw },
    timeoutMs: 0,
    log() {},
    async pipe({ name }, command, { output }) {
      output.write(JSON.stringify({ members, keys: 1200, revision: 9, self: { appliedIndex: Number(name.at(-1)) } }));
      return { code: command.includes("status") ? 0 : 1, stderr: "reached" };
    },
  };
}

it.each([
  ["one of three", [true, true, true], ["w-0"], /^$/],
  ["the one that is down", [false, true, true], ["w-0"], /^$/],
  ["one while another is down", [true, false, true], ["w-0"], /only 1 of 3 voters/],
  ["one of two", [true, true], ["w-0"], /only 1 of 2 voters/],
  ["the only one", [true], ["w-0"], /the last copy/],
  ["all", [true], undefined, /1,200 keys as of revision 9 would be deleted/],
  ["all, while no pod runs", [], undefined, /All of it would be deleted/],
])("findLosses judges the deletion of volumes: %s", async (_, readiness, pods, expected) => {
  const losses = await findLosses(clusterWith(readiness), { kind: "delete", pods });
  expect(losses.map((loss) => loss.text).join()).toMatch(expected);
});

it("findLosses rejects the restore of a damaged file", async () => {
  const folder = join(parent, "backup.db");
  await writeFile(folder, "cut");
  await expect(findLosses(clusterWith([true]), { kind: "restore", folder })).rejects.toThrow("backup.db is truncated");
});

it("without a quorum, a backup copies from the member that has applied most", async () => {
  await expect(save(clusterWith([false, false]), { parent })).rejects.toThrow("w-1 could not be copied: reached");
});
