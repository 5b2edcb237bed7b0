/** Damages the files of real nodes. `DAMAGE_SEEDS=50` runs a whole campaign. */
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { copyVolume, damageFile, damageSeeds, dataFiles, eventually, FILE_DAMAGES, until } from "@coracle/testing";
import { afterAll, expect, it, onTestFailed } from "vitest";
import { Random } from "../chain/support/random.ts";
import { type NodeProcess, nodeProcess, WAIT_MS } from "../support/node-process.ts";
import { newTempDir } from "../support/temp-dir.ts";

const TIMEOUT = { timeout: 180_000 };
const KINDS = [...FILE_DAMAGES, "old-volume"] as const;
const MOMENTS = ["while it runs", "while its peer runs", "before both start"] as const;
const middle = { int: (below: number) => below >> 1 };

const mine = (node: NodeProcess, count: number) => node.call("generatetodescriptor", count, "raw(51)");
const tableOf = (node: NodeProcess) => dataFiles(node.chainDir).find((path) => path.endsWith(".ldb"));
const stateOf = async ({ call }: NodeProcess) => ({
  balance: await call("getbalance"),
  coins: (await call("gettxoutsetinfo")).hash_serialized_3,
  filter: await call("getblockfilter", await call("getbestblockhash")),
});

/** Two nodes at this height. `node` has a wallet with coins, and is stopped: its next start turns its log into a table. */
async function pair(height: number, { isDialled = false, env = {}, peerEnv = {} } = {}) {
  const [node, peer] = [await nodeProcess(), await nodeProcess()];
  onTestFailed(() => console.log(node.log, peer.log));
  node.env = { BLOCKFILTERINDEX: "true", NODE_CONNECT_NODES: isDialled ? "local" : peer.address, ...env };
  peer.env = { NODE_CONNECT_NODES: isDialled ? node.address : "local", ...peerEnv };
  for (const each of [node, peer]) each.start();
  await node.reaches(0);
  await node.call("createwallet", "savings");
  await node.call("generatetoaddress", 3, await node.call("getnewaddress"));
  await mine(node, height - 3);
  await peer.reaches(height);
  await node.stop();
  return { node, peer };
}

const tally: Record<string, Record<string, number>> = {};
afterAll(() => console.table(tally));

it.each(damageSeeds(3))("damage with seed %i loses nothing, and leads to no wrong answer", TIMEOUT, async (seed) => {
  const random = new Random(seed * 7919);
  const [kind, moment] = [KINDS[seed % KINDS.length], MOMENTS[seed % MOMENTS.length]];
  const { node, peer } = await pair(105, { isDialled: random.chance(0.3) });
  const oldVolume = await newTempDir();
  copyVolume(node.dir, oldVolume);
  node.start();
  await node.reaches(105);
  await node.call("sendtoaddress", await node.call("getnewaddress"), 7);
  await mine(node, 5);
  await peer.reaches(110);
  const expected = await stateOf(node);

  const isStopped = moment !== "while it runs" || kind === "old-volume";
  if (isStopped) await node.stop(random.chance(0.5) ? "SIGKILL" : "SIGTERM");
  if (moment === "before both start") await peer.stop("SIGKILL");
  const backup = readFileSync(node.walletFile);
  // Most files are small and of little use, so those with the data get more than their share. The cookie is the test's key.
  const files = dataFiles(node.dir).filter((path) => basename(path) !== ".cookie");
  const file = random.pick(
    random.chance(0.6) ? files.filter((path) => /\.(ldb|log)$|wallets\.dat$/.test(path)) : files,
  );
  node.log += `${kind} of ${file} ${moment}\n`;
  if (kind === "old-volume") copyVolume(oldVolume, node.dir);
  else damageFile(file, kind, { int: (below) => random.below(below) });
  const needsBackup = isStopped && kind !== "old-volume" && file === node.walletFile;
  if (moment === "before both start") peer.start();
  if (needsBackup) await expectStopUntilRestored(node, backup);

  const answers = [];
  const report = await eventually(
    async () => {
      // LevelDB maps its tables into memory, so one that is cut short may kill the process.
      if (node.hasEnded()) node.start();
      const isAtTip = (await node.call("getblockcount")) === 110;
      if (isAtTip) answers.push(await stateOf(node).catch(() => expected));
      return isAtTip && node.verify();
    },
    (found) => found && !found.problem && !found.lastCheck.failure,
    WAIT_MS,
  );
  for (const answer of [...answers, await eventually(() => stateOf(node))]) expect(answer).toEqual(expected);
  await peer.reaches(110);
  expect(await peer.verify()).toMatchObject({ repairs: 0, digests: expect.arrayContaining([report.digests[0]]) });
  await node.call("sendtoaddress", await node.call("getnewaddress"), 140);
  await mine(node, 1);
  await peer.reaches(111);
  expect(node.log + peer.log).not.toMatch(/misbehaves|block is invalid/);
  const outcome = needsBackup ? "stopped for its wallets" : report.repairs > 0 ? "repaired" : "needed no repair";
  tally[kind] = { ...tally[kind], [outcome]: (tally[kind]?.[outcome] ?? 0) + 1 };
});

async function expectStopUntilRestored(node: NodeProcess, backup: Buffer) {
  const read = () => existsSync(node.walletFile) && readFileSync(node.walletFile);
  const damaged = read();
  node.start();
  await until(() => node.hasEnded() && node.log.includes("Put back a backup of"), "the refusal", WAIT_MS);
  expect(node.log).toMatch(/backup of \S+wallets\.dat/);
  expect(read()).toEqual(damaged);
  writeFileSync(node.walletFile, backup);
}

it(
  "the only node with all blocks keeps its damaged files and stays alive, until an operator acts",
  TIMEOUT,
  async () => {
    const { node, peer } = await pair(300, { env: { NODE_IS_WEB_SERVER: "true" }, peerEnv: { PRUNE: "1" } });
    node.start();
    await node.reaches(300);
    const file = tableOf(node);
    const intact = readFileSync(file);
    damageFile(file, "bit-flip", { int: (below) => below >> 3 });
    node.log = "";
    await node.verify();
    await until(() => /fetched anew.*peer connected/s.test(node.log), "the pruned peer", WAIT_MS);
    await mine(peer, 1);
    const web = (path) => fetch(`http://127.0.0.1:${node.ports.web}/api/health/${path}`);
    const probes = await Promise.all([
      node.health("/healthz/live"),
      web("live"),
      node.health("/healthz/ready"),
      web("ready"),
    ]);
    expect(probes.map(({ status }) => status)).toEqual([200, 200, 503, 503]);
    expect((await node.report()).problem).toMatchObject({
      file: expect.stringContaining(basename(file)),
      state: "damaged",
    });
    await node.stop();
    expect(existsSync(join(node.chainDir, "../quarantine"))).toBe(false);

    node.env.IGNORE_DAMAGE = "true";
    node.start();
    await node.reaches(301);
    expect((await node.verify()).lastCheck.failure).toMatch("checksum mismatch");
    await node.stop();

    writeFileSync(file, intact);
    node.env.IGNORE_DAMAGE = "false";
    node.start();
    await node.reaches(301);
    expect(await node.verify()).toMatchObject({ repairs: 0, intactAgoMs: expect.any(Number) });
  },
);

it(
  "a pruned webserver repairs its chain and its wallet file while it runs, but stops if that is lost",
  TIMEOUT,
  async () => {
    const { node } = await pair(300, { env: { NODE_IS_WEB_SERVER: "true", PRUNE: "1" } });
    node.start();
    await node.reaches(300);
    const expected = await eventually(() => stateOf(node));
    for (const file of [node.walletFile, tableOf(node)]) damageFile(file, "bit-flip", middle);
    await node.verify();
    await eventually(async () => expect(await node.report()).toMatchObject({ repairs: 2 }), undefined, WAIT_MS);
    await eventually(
      () => node.health("/healthz/ready"),
      ({ ok }) => ok,
      WAIT_MS,
    );
    expect(await eventually(() => stateOf(node))).toEqual(expected);
    expect(await (await node.health("/metrics")).text()).toContain("blockchain_height 300");
    expect(existsSync(join(node.chainDir, "../quarantine/1/chain/CURRENT"))).toBe(true);
    await node.stop();
    const backup = readFileSync(node.walletFile);
    rmSync(node.walletFile);
    await expectStopUntilRestored(node, backup);
  },
);
