/**
 * The agent is killed at steps that a seed chooses, and members restart on their present, an earlier or an empty folder.
 * Sockets and files are real, so a seed fixes the faults, but not the order of the members' answers.
 */
import { cpSync, existsSync, rmSync } from "node:fs";
import { Random } from "@coracle/sim";
import { expect, test } from "vitest";
import { startSite, type ToyMember } from "./site.ts";

const ALL = "abcdefgh";
const KILLS = 4;

async function restartOnAnyDisk(member: ToyMember, random: Random, round: number, mayGoBack: boolean) {
  const copy = (from: string, to: string) => existsSync(from) && cpSync(from, to, { recursive: true });
  await member.receiver.stop();
  copy(member.dir, `${member.dir}-${round}`);
  const earlier = `${member.dir}-${random.int(round + 2) - 1}`;
  if (mayGoBack) {
    rmSync(member.dir, { recursive: true, force: true });
    copy(earlier, member.dir);
  }
  await member.restart();
}

test.each([...Array(12).keys()])("a restore ends with one store, and replaces no write (seed %i)", async (seed) => {
  const random = new Random(seed);
  await using site = await startSite({ shards: 2 });
  const { members } = site;
  for (let round = 0; round < KILLS; round++) {
    const command = new AbortController();
    const [victim, step] = [random.pick(members), random.pick(["piece", "digest", "commit"])];
    victim.on = (at) => {
      if (at !== step) return;
      command.abort(new Error("killed"));
      if (at === "commit") throw new Error("crashed");
    };
    await site.install({ signal: command.signal }).catch((error) => expect(error.message).toBe("killed"));
    for (const member of members) await member.restart();
    victim.on = () => undefined;
    // Once a member serves, it is the store's own replication that mends a disk.
    const isServing = members.some(({ data }) => data);
    await restartOnAnyDisk(random.pick(members), random, round, !isServing);
    for (const { data } of members) if (data) data.values += "!";
  }
  const before = site.served();
  const { newStore } = await site.install();
  expect(members.map(({ data }) => data)).toEqual(before.map((values = ALL) => ({ jobId: newStore, values })));
  for (const values of site.served()) expect(values).toMatch(new RegExp(`^${ALL}!*$`));
  expect(site.world.keys(/\.parent$/)).toContainEqual(expect.stringContaining(newStore));
});
