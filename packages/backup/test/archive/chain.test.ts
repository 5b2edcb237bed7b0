import { expect, test } from "vitest";
import {
  backupNow,
  fetchBackup,
  generateKeyFile,
  parseIdentities,
  parseRecipients,
  verifyBackups,
} from "../../src/archive.ts";
import { planMerge, RANGE_LIMITS } from "../../src/catalogue/block-ranges.ts";
import { BackupError } from "../../src/errors.ts";
import { openScratch } from "../../src/scratch.ts";
import { HOUR_MS, MINUTE_MS } from "../../src/units.ts";
import { ToyChain } from "./toy-chain.ts";
import { every, HOME, World } from "./world.ts";

/** About 100 blocks. */
const limits = { rangeBytes: 5000 };

function setUp(height: number, isRealTime = false) {
  const world = new World();
  const chain = new ToyChain(isRealTime ? Date.now : world.now);
  chain.mine(height);
  const { destination } = world;
  return {
    world,
    chain,
    start: () => world.start({ source: chain.source(), schedule: every(HOUR_MS), limits }),
    ranges: () => world.keys(/^toy\/first\/blocks\//).sort(),
    async nextHour() {
      world.clock.jump(HOUR_MS);
      await world.run(2000);
    },
    async restore(options = {}) {
      await using target = await openScratch({});
      await fetchBackup(chain.system, { destination, folder: target.scratch, ...options });
      return chain.restored;
    },
  };
}

test("a backup reads only the new blocks, and a reorg replaces no more than the last range", async () => {
  const { world, chain, start, ranges, nextHour, restore } = setUp(1000);
  start();
  await world.run(2000);
  const old = ranges();
  chain.sent = 0;
  chain.mine(20);
  await nextHour();
  expect(chain.sent).toBe(20 + 6);
  chain.epoch++;
  chain.rewind(10);
  chain.mine(11);
  await nextHour();
  expect(ranges().filter((key) => !old.includes(key))).toHaveLength(2);
  expect(await restore()).toEqual(chain.blocks);
});

test("an interrupted first backup goes on after its last range", async () => {
  const { world, chain, start, ranges, restore } = setUp(1000);
  const { gate } = world;
  world.gate = (request, run) =>
    ranges().length < 6 ? gate(request, run) : Promise.reject(new BackupError("full", ""));
  const first = start();
  await world.run(2000);
  first.kill();
  world.gate = gate;
  chain.sent = 0;
  start();
  await world.run(2000);
  expect(chain.sent).toBeLessThan(450);
  expect(await restore()).toEqual(chain.blocks);
});

test("a missing range is reported and uploaded again, which also mends the earlier backups", async () => {
  const { world, chain, start, ranges, nextHour, restore } = setUp(300);
  const agent = start();
  await world.run(2000);
  const toTimeMs = world.now();
  chain.mine(20);
  await nextHour();
  const [key] = ranges();
  world.objects.delete(key);
  await expect(restore()).rejects.toMatchObject({ code: "missing", message: expect.stringContaining(key) });
  await world.run(11 * MINUTE_MS);
  expect(agent.status()).toMatchObject({ state: "ok", lastLoss: { message: expect.stringContaining(key) } });
  expect(await restore()).toEqual(chain.blocks);
  expect(await restore({ toTimeMs })).toEqual(chain.blocks.slice(0, 300));
});

test("another chain forks before it writes a range, also if a lost range has made every backup unusable", async () => {
  const { world, chain, start, ranges, restore } = setUp(300);
  const first = start();
  await world.run(2000);
  chain.before = () => Promise.reject(new BackupError("unavailable", "The member is down."));
  world.objects.delete(ranges()[0]);
  await world.run(6 * MINUTE_MS);
  first.kill();
  const before = ranges();
  chain.before = () => undefined;
  chain.rewind(50);
  chain.mine(200);
  const agent = start();
  await world.run(5000);
  const { store } = agent.status();
  expect([store, ranges()]).toEqual([expect.stringContaining("fork"), before]);
  for (const key of world.keys(/^toy\/first\//)) world.objects.delete(key);
  expect(await restore({ store })).toEqual(chain.blocks);
});

test("a new key alone restores, and the backup after a failed trial replaces an altered range", async () => {
  const { world, chain, ranges, restore } = setUp(50, true);
  const backUpWith = async (key: string) => {
    chain.mine(20);
    const options = { destination: world.destination, location: HOME, identities: parseIdentities(key, "the key") };
    await backupNow(chain.system, { ...options, recipients: await parseRecipients(key, "the key") });
    return options;
  };
  const key = await generateKeyFile();
  await backUpWith(await generateKeyFile());
  const former = ranges();
  await backUpWith(key);
  const options = await backUpWith(key);
  expect(await restore(options)).toEqual(chain.blocks);
  expect(ranges().filter((each) => world.objects.get(each).includes("parent"))).toEqual([]);

  for (const each of ranges().filter((range) => !former.includes(range))) world.objects.get(each)[300] ^= 1;
  expect(await verifyBackups(chain.system, { ...options, isRecorded: true })).toMatchObject({ isOk: false });
  await backUpWith(key);
  expect(await restore(options)).toEqual(chain.blocks);
});

test("members of an earlier release get whole backups in the earlier format, and ranges follow", async () => {
  const { world, chain, start, ranges, nextHour, restore } = setUp(50);
  const formats = () => world.keys(/\.base$/).map((key) => JSON.parse(`${world.objects.get(key)}`).format);
  chain.isOldRelease = true;
  start();
  await world.run(2000);
  expect([ranges(), await restore()]).toEqual([[], chain.blocks]);
  chain.isOldRelease = false;
  await nextHour();
  expect([formats(), await restore()]).toEqual([[1, 2], chain.blocks]);
});

test.each([2000, 700_000, 10_000_000])("three years of %i bytes an hour take few ranges, and few uploads", (hourly) => {
  const { rangeBytes } = RANGE_LIMITS;
  const hours = 3 * 365 * 24;
  let [full, small, uploaded] = [0, [], 0];
  for (let hour = 0; hour < hours; hour++) {
    const { kept, level } = planMerge(small, RANGE_LIMITS);
    const sizeBytes = small.splice(kept).reduce((sum, range) => sum + range.sizeBytes, hourly);
    uploaded += sizeBytes;
    for (let left = sizeBytes; left > 0; left -= rangeBytes)
      if (left < rangeBytes / 2) small.push({ sizeBytes: left, level });
      else full += 1 + small.splice(0).length;
  }
  expect(full + small.length).toBeLessThan((2 * hours * hourly) / rangeBytes + 3 * 24);
  expect(uploaded).toBeLessThan(4.5 * hours * hourly);
});
