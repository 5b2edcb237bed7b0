import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DigestRequests } from "@coracle/base/integrity";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { Entry } from "../src/index.ts";
import { WatchedApply } from "../src/integrity/watched-apply.ts";
import { ListMachine } from "./support/machine.ts";

const dir = tempDir(beforeEach, afterEach);
const ENTRIES = ["a", "b", "c"].map((text, i) => ({ epoch: 7, index: i + 1, command: Buffer.from(text) }));

const watch = (stateMachine: ListMachine, digests = new DigestRequests(), maxIndex = Infinity) =>
  new WatchedApply({ dir, stateMachine, digests, lastAtStart: 3, isSkipped: () => false, maxIndex: () => maxIndex });

/** Leaves the folder as a process does that dies in entry 2. */
function crash(): void {
  const path = join(dir, "applying.json");
  let marker = "";
  class Crashing extends ListMachine {
    override apply(entries: readonly Entry[]) {
      if (entries.some(({ index }) => index === 2)) marker = readFileSync(path, "utf8");
      return super.apply(entries);
    }
  }
  watch(new Crashing()).apply(ENTRIES, () => true);
  writeFileSync(path, marker);
}

it("an entry that ends three processes is named by the fourth, and tried again by the fifth", () => {
  for (let i = 0; i < 3; i++) crash();
  expect(crash).toThrow(/^entry 7:2 can't be applied: the process crashed or hung/);
  expect(watch(new ListMachine()).apply(ENTRIES, () => true)).toEqual([1, 2, 3]);
  expect(watch(new ListMachine()).suspects.to).toBe(0);
});

it("a batch is split where a digest is due", async () => {
  const [machine, digests] = [new ListMachine(), new DigestRequests()];
  const part = digests.request(2, 0, () => ({ digest: machine.list.join() }));
  expect(watch(machine, digests).apply(ENTRIES)).toEqual([1, 2, 3]);
  expect(await part).toEqual({ digest: "a,b" });
});

it("an entry whose skip is prepared is not applied", () => {
  expect(watch(new ListMachine(), undefined, 1).apply(ENTRIES)).toEqual([1]);
});
