/** All disks are lost, and the programs bring the rollup back from a real Bitcoin node. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { promisify } from "node:util";
import { randomAccounts, signTransaction, toHex } from "@coracle/evm";
import { peerAt } from "@coracle/evm/drill";
import { freePort, ownProgram } from "@coracle/testing";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { auditFolder } from "../../src/audit/folder.ts";
import { restoreBackup, writeBackup } from "../../src/backup/copy.ts";
import { lastBatch } from "../../src/batch/batch.ts";
import { decodeLocator } from "../../src/bitcoin/follow.ts";
import { bitcoinKey, taprootOf } from "../../src/bitcoin/keys.ts";
import { bridgeHealth } from "../../src/bridge/health.ts";
import { rollupOf } from "../../src/bridge/rollup.ts";
import { createBridge } from "../../src/bridge/task.ts";
import { WITHDRAWALS_ADDRESS, withdrawalData } from "../../src/bridge/withdrawals.ts";
import { batchLimits, createBatchProducer } from "../../src/leader/batches.ts";
import type { LeaderTask } from "../../src/leader/task.ts";
import { readNetwork } from "../../src/network/network.ts";
import { recordNames } from "../../src/records/names.ts";
import { createCommitter } from "../../src/settlement/committer.ts";
import { readCommitments, withoutReplaced } from "../../src/settlement/reader.ts";
import { recordedFinality, settledHeight } from "../../src/settlement/status.ts";
import { startBitcoin } from "../support/bitcoin-node.ts";
import { KEY, SEQUENCER, WALLET } from "../support/rollup.ts";
import { type TestSequencer, TestSequencers } from "../support/sequencers.ts";

const SOON = { timeout: 60_000, interval: 50 };
const dir = mkdtempSync(join(tmpdir(), "mojave-rebuilt-"));
const node = await startBitcoin();
afterAll(async () => {
  await node.stop();
  rmSync(dir, { recursive: true });
});

const network = await readNetwork("chain:4242");
const [user] = randomAccounts(1);
const env = {
  ETHREX_NETWORK: "chain:4242",
  BITCOIN_URL: node.settings["bitcoin.url"],
  BITCOIN_COOKIE_FILE: node.settings["bitcoin.cookie"],
  TMPDIR: dir,
};

const proofs: LeaderTask = {
  name: "proofs",
  isVital: false,
  async run({ signal, records, record, nextChange }) {
    for (let next = lastBatch(records)?.number ?? 1n; !signal.aborted; )
      if (records.get(recordNames.batch(next))) await record([[recordNames.proof(next++), Buffer.from("proof")]]);
      else await nextChange(1_000);
  },
};

/** Withdrawals above this height are not paid. */
let payable = 10n ** 9n;
const settled = (records) => [settledHeight(records) ?? 0n, payable].reduce((a, b) => (a < b ? a : b));
const onBitcoin = { bitcoin: node.bitcoin, confirmations: 2 };
const tasks = () => [
  createBatchProducer({ batchMs: 2_000, limits: batchLimits(2_000, 1_000) }),
  proofs,
  createCommitter({ ...onBitcoin, pollMs: 100 }),
  createBridge({ ...onBitcoin, everyMs: 100, startHeight: 100, settled }),
];

let leading: TestSequencer;

/** A bridge pays nothing while it has blocks to read, and on a busy machine it reads them no faster than they are mined. */
async function mineUnlessBehind(): Promise<void> {
  const locator = leading.records.get(recordNames.bridgeLocator);
  if (locator && decodeLocator(locator)[0].height >= (await node.ask("getblockcount")) - 1) await node.mine();
}

/** Mines until the value is as expected. */
const mining = (read: () => unknown) => expect.poll(() => mineUnlessBehind().then(read), { ...SOON, interval: 200 });
const satoshisAt = ({ node: { chain } }: TestSequencer) =>
  (chain.state.account(user.address)?.balance ?? 0n) / 10n ** 10n;
const received = (address: string) => node.ask("getreceivedbyaddress", address, 2);

/** Resolves with the height of its block, or a later one. */
async function withdraw({ service, node: { chain } }: TestSequencer, to: string): Promise<bigint> {
  const call = { to: WITHDRAWALS_ADDRESS, value: 10n ** 17n, data: withdrawalData(to) };
  const gas = { gasLimit: 200_000n, maxFeePerGas: 10n ** 9n, maxPriorityFeePerGas: 0n };
  const nonce = await service.pool.nonce(user.address);
  const fields = { type: 2, chainId: 4242n, nonce, ...call, ...gas } as const;
  const hash = await service.pool.add(signTransaction(fields, user.privateKey).encoded);
  await expect.poll(() => chain.reader.position(hash), SOON).toBeDefined();
  return chain.head.number;
}

async function rebuilt(argv: readonly string[], more = {}): Promise<Buffer> {
  const words = [ownProgram("systems/mojave/bin/mojave-sequencer.js"), "rebuild", ...argv];
  const options = { env: { ...env, ...more }, encoding: "buffer", maxBuffer: 1 << 28 } as const;
  return (await promisify(execFile)(process.execPath, words, options)).stdout;
}

it("a rollup rebuilt from Bitcoin has the same hashes, and pays each withdrawal once", {
  timeout: 240_000,
}, async () => {
  await node.ask("createwallet", "user");
  await node.mine(1, await node.ask("getnewaddress"));
  await node.mine(100);
  const bridge = taprootOf(bitcoinKey(KEY, "deposits"), "regtest").address;
  const [early, late] = [await node.ask("getnewaddress"), await node.ask("getnewaddress")];
  const oldBackup = join(dir, "old backup");
  const hashes: string[] = [];
  {
    await using group = await TestSequencers.create({ key: KEY, network, tasks, blockMs: 200 });
    const leader = await group.start("a");
    leading = leader;
    await expect.poll(() => leader.records.get(recordNames.bridgeLocator), SOON).toBeDefined();
    writeFileSync(oldBackup, Buffer.concat(await Readable.from(writeBackup(leader)).toArray()));
    await node.ask("send", [{ [WALLET.address]: 1 }, { [bridge]: 0.5 }, { data: toHex(user.address).slice(2) }]);
    await mining(() => satoshisAt(leader)).toBe(50_000_000n);
    await withdraw(leader, "no address");
    payable = await withdraw(leader, early);
    await mining(() => received(early)).toBeGreaterThan(0);
    const height = await withdraw(leader, late);
    await mining(() => recordedFinality(leader.records).safe >= height).toBe(true);
    const { chain } = leader.node;
    chain.subscribe(() => hashes.push(toHex(chain.headHash)));
    for (let number = 0n; number <= chain.head.number; number++) hashes.push(toHex(chain.reader.hashAt(number)));
  }
  await node.mine(2);
  expect(await received(late)).toBe(0);
  payable = 10n ** 9n;

  const port = await freePort();
  const argv = ["--from-bitcoin", "--bitcoin.confirmations", "2", "--datadir", join(dir, "node"), "--no-daemon"];
  const ports = ["--http.port", String(port), "--authrpc.port", "0", "--health.port", "0"];
  const words = [ownProgram("systems/mojave/bin/mojave-node.js"), ...argv, ...ports];
  const child = spawn(process.execPath, words, { env, stdio: "ignore" });
  const ended = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await ended;
  });

  const [, ...backups] = await Promise.all([
    expect(rebuilt([])).rejects.toMatchObject({ code: 2 }),
    rebuilt([], { PRIVATE_KEY: toHex(KEY) }),
    rebuilt(["--backup", oldBackup]),
  ]);
  const { call } = peerAt("node", () => ({ host: "127.0.0.1", port }));
  const finalized = () => call("eth_getBlockByNumber", "finalized", false).catch(() => undefined);

  await using group = await TestSequencers.create({ network, tasks, blockMs: 200 });
  const restore = (id: string, backup: Buffer) =>
    restoreBackup({ dir: group.dirOf(id), id, network }, Readable.from([backup]));
  const height = await restore("a", backups[0]);
  expect(await restore("unused", backups[1])).toBe(height);
  await expect.poll(async () => (await finalized())?.hash, SOON).toBe(hashes[height]);

  const leader = await group.start("a");
  leading = leader;
  const { chain } = leader.node;
  expect(toHex(chain.reader.hashAt(BigInt(height)))).toBe(hashes[height]);
  await mining(() => received(late)).toBeGreaterThan(0);
  const health = () => bridgeHealth({ records: leader.records, rollup: rollupOf(chain) });
  await mining(health).toEqual({ waiting: 0, shortfall: "0", problems: [] });
  for (const address of [early, late]) expect(await node.ask("getreceivedbyaddress", address, 0)).toBeCloseTo(0.1, 3);
  expect(Number(satoshisAt(leader)) / 1e8).toBeCloseTo(0.3, 3);
  await mining(() => recordedFinality(leader.records).finalized > height).toBe(true);
  await leader.state.flush();
  const report = await auditFolder(group.dirOf("a"), network, node.address);
  expect(report).toMatchObject({ isClean: true, deposits: 1, withdrawals: 3, waiting: 0 });
  const commitments = await readCommitments(node.bitcoin, { chainId: 4242n, sequencer: SEQUENCER });
  expect(withoutReplaced(commitments).replaced).toEqual([]);

  // The node follows the new sequencer's commitments too.
  await expect.poll(async () => Number((await finalized())?.number), SOON).toBeGreaterThan(height);
  const { number, hash } = await finalized();
  expect(hash).toBe(toHex(chain.reader.hashAt(BigInt(number))));
});
