import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { restore, save } from "../src/backup.ts";

const parent = tempDir(beforeEach, afterEach);

it("a backup waits for a ready member, as during an election", async () => {
  const statuses = ["False", "True"];
  const list = async () => ({
    items: [
      {
        metadata: { name: "whitewater-0" },
        status: { phase: "Running", conditions: [{ type: "Ready", status: statuses.shift() }] },
      },
    ],
  });
  const context = {
    kube: { list },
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
