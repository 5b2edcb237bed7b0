import { once } from "node:events";
import { createServer } from "node:http";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { keepReplaced } from "../src/cli/keep-replaced.ts";

const backupDir = tempDir(beforeEach, afterEach);

async function keepRefusedWith(code, options = {}) {
  await using member = createServer((_, response) =>
    response.writeHead(400).end(JSON.stringify({ error: { code, message: code } })),
  ).listen(0, "127.0.0.1");
  await once(member, "listening");
  return await keepReplaced({ endpoints: [`127.0.0.1:${member.address().port}`], timeoutMs: 60_000 }, options);
}

it("a script goes on without a copy only if it can never have one, and has not asked for one", async () => {
  using stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  expect(await keepRefusedWith("permission-denied")).toBeUndefined();
  expect(stderr).toHaveBeenCalledWith(expect.stringContaining("Going on without a copy of the present keys"));
  await expect(keepRefusedWith("permission-denied", { backupDir })).rejects.toThrow("can't be saved first");
  await expect(keepRefusedWith("overloaded")).rejects.toThrow("can't be saved first");
});
