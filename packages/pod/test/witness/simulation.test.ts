/** The witness through restores from volume snapshots. `SIM_SEED=17` replays one seed. */
import { isQuickRun, seedCount } from "@coracle/testing";
import { loadBroken, type Mutation } from "@coracle/testing/broken";
import { describe, expect, it } from "vitest";
import { run } from "./simulation.ts";

const ONLY = process.env.SIM_SEED;
const firstSeeds = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

it("nothing that a snapshot holds is lost without consent, and the store serves again", {
  timeout: 3_600_000,
}, async () => {
  const results = [];
  for (const seed of ONLY === undefined ? firstSeeds(seedCount(100)) : [Number(ONLY)]) {
    results.push(await run(seed));
    expect(results.at(-1).problems, `SIM_SEED=${seed}`).toEqual([]);
  }
  const unseen = ["lateNewest", "consents", "diverged"].filter((event) => !results.some((each) => each[event] > 0));
  if (ONLY === undefined) expect(unseen).toEqual([]);
});

const change = (file: string, from: string, to: string): Mutation => ({ file: `src/witness/${file}`, from, to });
const LOST = /snapshot's writes are lost/;
const writesUnconfirmed = change("update.ts", "if (disk.isConfirmed === false) return undefined;", "");

describe.skipIf(isQuickRun)("the simulation finds a member that", () => {
  it.each<[string, RegExp, Mutation[]]>([
    ["writes unconfirmed, by the invariant", /invariant \(3\)/, [writesUnconfirmed]],
    [
      "writes unconfirmed, by the result",
      /ahead of the store/,
      [writesUnconfirmed, change("invariants.ts", "disk.isConfirmed !== false", "true")],
    ],
    [
      "does not wait in a copy",
      LOST,
      [change("member.ts", "return isUnconfirmedCopy(disk, state.observed)", "return false")],
    ],
    [
      "does not wait without a record",
      LOST,
      [change("member.ts", "record?.location !== location", "!!record && record.location !== location")],
    ],
    ["does not wait for its rights", LOST, [change("member.ts", "MAX_ABSENCE_MS = 60_000", "MAX_ABSENCE_MS = 0")]],
    [
      "takes a copied consent",
      LOST,
      [change("member.ts", "observed.consent === observed.location", "!!observed.consent")],
    ],
    ["serves old disks", /behind its record/, [change("record.ts", " && !verdict.isBehind", "")]],
    ["accepts a loss by itself", /invariant \(2\)/, [change("update.ts", "hasConsent(observed) && ", "")]],
    ["ignores a consent", /serves nobody/, [change("update.ts", "hasConsent(observed) && ", "false && ")]],
    ["never advances the record", /out of date/, [change("update.ts", "!isKeptByOther;", "false;")]],
  ])("%s", { timeout: 600_000 }, async (_, expected, changes) => {
    const broken = await loadBroken<{ run: typeof run }>(new URL("./simulation.ts", import.meta.url), changes);
    for (const seed of firstSeeds(200)) if (expected.test((await broken.run(seed)).problems.join())) return;
    expect.fail("No seed shows the fault.");
  });
});
