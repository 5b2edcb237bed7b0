/** A leader whose event loop is blocked, as by a long garbage collection, is not taken for dead. */
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { processGroup } from "./process-group.ts";

/** Long enough for a busy machine. Followers campaign after one to two of these. */
const ELECTION_MS = 2500;

it("a leader stays while its event loop is blocked for longer than any election timeout", async () => {
  const dir = await mkdtemp(join(tmpdir(), "whitewater-busy-"));
  onTestFinished(() => rm(dir, { recursive: true, force: true }));
  const [secret, preload, done] = ["secret", "block.cjs", "done"].map((name) => join(dir, name));
  await writeFile(secret, "what only members know");
  await writeFile(
    preload,
    `process.on("SIGUSR2", () => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${2.5 * ELECTION_MS});
      require("node:fs").writeFileSync(${JSON.stringify(done)}, "");
    });`,
  );
  const env = { MEMBERS_SECRET_FILE: secret, ELECTION_MS: `${ELECTION_MS}`, NODE_OPTIONS: `--require "${preload}"` };
  await using group = processGroup({ dir: join(dir, "group"), env });
  await group.startAll();
  const { leader, term } = await group.until((answer) => answer.leader !== null);

  process.kill(group.members.find(({ name }) => name === leader.name).pid, "SIGUSR2");
  await expect.poll(() => existsSync(done), { timeout: 60_000 }).toBe(true);
  for (const { address } of group.members) {
    const answer = await fetch(`http://${address}/v1/cluster`);
    expect(await answer.json()).toMatchObject({ term, leader: { id: leader.id } });
  }
}, 180_000);
