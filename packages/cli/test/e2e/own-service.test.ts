/** Drills programs that others wrote, from copies of the guide's examples outside the checkout. */
import { cp, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { DrillReport } from "@coracle/drill";
import { allowsPodNetworks, program, root } from "@coracle/testing";
import { afterAll, beforeAll, it } from "vitest";
import type { Summary } from "../../src/summary.ts";
import { type Installation, install } from "./installation.ts";

let coracle: Installation;
beforeAll(async () => {
  coracle = await install();
  await coracle.ok("coracle cluster start");
});
afterAll(() => coracle?.remove());

async function drill(example: string, options: string) {
  const folder = join(coracle.home, example);
  await cp(join(root, "docs/examples", example), folder, { recursive: true });
  await coracle.ok(`coracle up ${folder}`);
  const { code, stdout, stderr } = await coracle.sh(
    `coracle drill ${folder} ${options} --clients 2 --out ${folder}/out --json`,
  );
  const [page] = (await readdir(join(folder, "out")).catch(() => [])).filter((name) => name.endsWith(".html"));
  if (page === undefined) throw new TypeError(stderr);
  return {
    folder,
    code,
    report: JSON.parse(stdout) as DrillReport,
    page: await readFile(join(folder, "out", page), "utf8"),
  };
}

it.runIf(program("etcd") && allowsPodNetworks())(
  "etcd loses nothing when its leader is cut off",
  async ({ expect }) => {
    const { folder, code, report } = await drill("etcd", "--fault partition,disk-slow --context coracle");
    expect(report).toMatchObject({ broken: [], lostWrites: [], faults: [{ fault: "partition" }] });
    expect(report.skipped).toEqual([{ fault: "disk-slow", reason: expect.stringContaining("Node.js") }]);
    expect(report.operations.writes).toBeGreaterThan(0);
    expect(code).toBe(0);
    const all: Summary[] = JSON.parse(await coracle.ok("coracle status --json"));
    const roles = all.find(({ system }) => system === folder)?.pods.map(({ role }) => role);
    expect(roles).toEqual(Array(3).fill(expect.stringMatching(/^(leader|follower)$/)));
  },
);

it.runIf(program("redis-server"))("Redis loses what a deposed master acknowledges", async ({ expect }) => {
  const { code, report, page } = await drill("redis-sentinel", "--fault pause");
  const [lost] = report.lostWrites;
  expect(lost).toMatchObject({ input: { op: "set" } });
  expect([code, report.isLinearizable, report.gaveUp]).toEqual([1, false, undefined]);
  expect(page).toContain(`<td>${lost?.key}</td>`);
});
