import { mkdirSync, readdirSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { identityOf } from "@coracle/cluster/identity";
import { expect, it } from "vitest";
import { removeAbandonedScratch } from "../../src/backups/scratch.ts";
import { tempDir } from "../temp-dir.ts";

it("removes only the scratch folders of this machine's ended commands, even if the pid is in use again", async () => {
  const dir = tempDir();
  const { pid, startTicks } = identityOf(process.pid);
  const staying = [`${hostname()}+${pid}+${startTicks}+a`, `elsewhere+${pid}+1+b`, "notes"];
  for (const name of [...staying, `${hostname()}+${pid}+1+c`])
    mkdirSync(join(dir, "scratch", name, "backup"), { recursive: true });
  await removeAbandonedScratch({ dir });
  expect(readdirSync(join(dir, "scratch")).sort()).toEqual(staying.sort());
});
