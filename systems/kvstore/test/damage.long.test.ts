/**
 * Damages one file of one member, chosen by a seed. No acknowledged write may be lost, no answer may be wrong, and the
 * member must come back by itself with the same data as the others. DAMAGE_SEEDS=n runs more seeds.
 */
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { Random } from "@coracle/sim";
import { copyVolume, damageFile, damageSeeds, dataFiles, eventually, FILE_DAMAGES } from "@coracle/testing";
import { afterAll, beforeAll, expect, it, onTestFailed } from "vitest";
import { callOnce } from "../src/client/client.ts";
import { bundleMember } from "./support/bundled-member.ts";
import { many } from "./support/every-type.ts";
import { tempDir } from "./support/fixtures.ts";
import { IDS, SupervisedGroup, targetOf } from "./support/supervised-group.ts";

const KINDS = [...FILE_DAMAGES, "old-volume"] as const;
const MOMENTS = ["while it runs", "while the others run", "before all start together"] as const;
const KEYS_PER_ROUND = 300;

let program: string;
beforeAll(async () => {
  const dir = mkdtempSync(join(tmpdir(), "kvstore-program-"));
  program = await bundleMember(dir);
  return () => rmSync(dir, { recursive: true });
});

const tally: Record<string, Record<string, number>> = {};
afterAll(() => console.table(tally));

/** Writes that may be repeated, and what must be read after them. */
class Workload {
  readonly #group: SupervisedGroup;
  readonly #names: string[] = [];

  constructor(group: SupervisedGroup) {
    this.#group = group;
  }

  async write(): Promise<void> {
    const first = this.#names.length;
    const names = many(KEYS_PER_ROUND, (i) => [`key${first + i}`]);
    const pairs = names.flatMap((name) => [name, valueFor(name)]);
    await this.#group.call("MSET", ...pairs);
    await this.#group.call("HSET", "hash", ...pairs);
    await this.#group.call("ZADD", "scores", ...names.flatMap((name, i) => [`${first + i}`, name]));
    for (const name of names.slice(0, 5)) await this.#group.call("EXPIRE", name, "100000");
    this.#names.push(...names);
  }

  async check(): Promise<void> {
    const texts = async (...words: string[]) => ((await this.#group.call(...words)) as Buffer[]).map(String);
    const values = this.#names.map(valueFor);
    expect(await texts("MGET", ...this.#names)).toEqual(values);
    expect(await texts("HMGET", "hash", ...this.#names)).toEqual(values);
    expect(await texts("ZRANGE", "scores", "0", "-1")).toEqual(this.#names);
    expect(await this.#group.call("DBSIZE")).toBe(this.#names.length + 2);
  }
}

const valueFor = (name: string): string => name.repeat(name.endsWith("00") ? 1000 : 10);

it.each(damageSeeds(3))("seed %i: one damaged member loses nothing", { timeout: 180_000 }, async (seed) => {
  const random = new Random(seed);
  const pick = <T>(items: readonly T[]) => items[random.int(items.length)] as T;
  const kind = KINDS[seed % KINDS.length] as (typeof KINDS)[number];
  const moment = kind === "old-volume" ? pick(MOMENTS.slice(1)) : MOMENTS[seed % MOMENTS.length];
  const group = await SupervisedGroup.start([], program);
  const workload = new Workload(group);
  await workload.write();
  const primary = await group.settled();
  const victim = pick([primary, pick(IDS.filter((id) => id !== primary))]);
  const [dir, oldVolume] = [group.processes.dirOf(victim), join(tempDir(), "old")];
  // A snapshot writes the data file. The next writes may then be in the log alone.
  await eventually(() => callOnce(targetOf(group.member(victim)), "SNAPSHOT"));
  if (kind === "old-volume") {
    await group.stop(victim, "SIGKILL");
    copyVolume(dir, oldVolume);
    group.run(victim);
    await group.settled();
    if (victim === primary) await group.promote(victim);
  }
  await workload.write();
  await group.settled();

  if (moment === "while the others run") await group.stop(victim, pick(["SIGKILL", "SIGTERM"] as const));
  if (moment === "before all start together") await group.killAll();
  // Most files are tiny, so those that hold the data get a second chance.
  const files = dataFiles(dir);
  const file = pick(pick([files, files.filter((path) => statSync(path).size > 50_000)]));
  const offset = kind === "old-volume" ? copyVolume(oldVolume, dir) : damageFile(file, kind, random);
  const where = offset === undefined ? "" : ` in ${relative(dir, file)} at ${offset}`;
  onTestFailed(() => console.log(`${kind}${where} of ${victim} ${moment}; ${primary} led`));
  // A page that goes bad under a running process can hide keys until the scrubber comes by.
  if (moment === "while it runs") await group.verify();
  else group.run(...(moment === "while the others run" ? [victim] : IDS));

  await workload.check();
  await workload.write();
  await group.intact();
  await group.promote(victim);
  await workload.check();
  const { [victim]: repairs, ...others } = await group.intact();
  expect(Object.values(others)).toEqual([0, 0]);
  const outcome = repairs ? "copied anew" : "caught up, or unharmed";
  tally[kind] = { ...tally[kind], [outcome]: (tally[kind]?.[outcome] ?? 0) + 1 };
});
