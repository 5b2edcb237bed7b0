import { join } from "node:path";
import { root, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { withCleanup } from "../../bench/harness/cleanup.ts";
import { draw } from "../../bench/lifetime/drawing.ts";
import { faultsOf, findingsOf } from "../../bench/lifetime/findings.ts";
import { Journal, ofType, readJournal } from "../../bench/lifetime/journal.ts";
import { RESOURCES } from "../../bench/lifetime/resources.ts";
import { runLifetime } from "../../bench/lifetime/run.ts";
import { kvstore } from "../../bench/lifetime/systems/kvstore.ts";

const dir = tempDir(beforeAll, afterAll);

it.runIf(process.platform === "linux")(
  "kvstore keeps its data and its bounds through a short lifetime with interrupted operations",
  { timeout: 900_000 },
  async ({ signal }) => {
    const file = join(dir, "journal.jsonl");
    const only = /directly|replace|restore|restart|compact/;
    const options = { checkout: root, seconds: 60, blocks: Infinity, rounds: 1, only, seed: 2, signal };
    await withCleanup(() => runLifetime(kvstore, options, new Journal(file)));

    const entries = readJournal(file);
    expect(faultsOf(kvstore, entries)).toEqual([]);
    expect(ofType(entries, "end")).toHaveLength(1);
    expect(entries.slice(-2).map(({ type }) => type)).toEqual(["end", "cost"]);
    expect(ofType(entries, "operation").some(({ wasInterrupted }) => wasInterrupted)).toBe(true);
    const measured = findingsOf(kvstore, entries).filter(({ peak }) => peak > 0);
    expect(new Set(measured.map(({ resource }) => resource))).toEqual(new Set(Object.keys(RESOURCES)));
    expect(draw(entries)).not.toContain("NaN");
  },
);
