import { expect, it } from "vitest";
import { dataStatusOf } from "../src/integrity/status.ts";
import { starvedWarnings } from "../src/status/starved.ts";

it("status names the members that wait for a core most of the time, and no others", async () => {
  const reports = [{ cpuWaitShare: 0.2 }, { cpuWaitShare: 0.87 }, {}];
  const pods = reports.map((_, n) => ({ pod: { metadata: { name: `kvstore-${n}` } }, port: 8080 }));
  const members = await dataStatusOf({ raw: async () => reports.shift() }, pods);
  expect(starvedWarnings(members)).toEqual([expect.stringMatching(/^kvstore-1 is starved of CPU time: .* 87 % /)]);
});
