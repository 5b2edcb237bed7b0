import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { save } from "../src/backup.ts";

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
