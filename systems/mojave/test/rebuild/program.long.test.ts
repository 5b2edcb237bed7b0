/** All disks are lost, and the programs bring the rollup back from a real Bitcoin node. */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { promisify } from "node:util";
import { randomAccounts, toHex } from "@coracle/evm";
import { peerAt } from "@coracle/evm/drill";
import { freePort, ownProgram } from "@coracle/testing";
import { afterAll, expect, it } from "vitest";
import { auditFolder } from "../../src/audit/folder.ts";
import { restoreBackup, writeBackup } from "../../src/backup/copy.ts";
import { decodeLocator } from "../../src/bitcoin/follow.ts";
import { bitcoinKey, taprootOf } from "../../src/bitcoin/keys.ts";
import { rollupOf } from "../../src/bridge/ledger/rollup.ts";
import { bridgeHealth } from "../../src/bridge/status/health.ts";
import { createBridge } from "../../src/bridge/task.ts";
import { batchLimits, createBatchProducer } from "../../src/leader/batches.ts";
import { readNetwork } from "../../src/network/network.ts";
import { recordNames } from "../../src/records/names.ts";
import { createCommitter } from "../../src/settlement/committer.ts";
import { readCommitments, withoutReplaced } from "../../src/settlement/reader.ts";
import { recordedFinality, settledHeight } from "../../src/settlement/status.ts";
import { startBitcoin } from "../support/bitcoin-node.ts";
import { signedBy } from "../support/payments.ts";
import { startProgram } from "../support/programs.ts";
import { KEY, SEQUENCER, WALLET } from "../support/rollup.ts";
import { type TestSequencer, TestSequencers } from "../support/sequencers.ts";
import { fakeProofs } from "../support/settlement.ts";
import { tempDir } from "../support/temporary.ts";
import { withdrawalCall } from "../support/withdraw.ts";

const SOON = { timeout: 60_000, interval: 50 };
const dir = tempDir();
const node = await startBitcoin();
afterAll(() => node.stop());

const network = await readNetwork("chain:4242");
const [user] = randomAccounts(1);
const env = {
  ETHREX_NETWORK: "chain:4242",
  BITCOIN_URL: node.settings["bitcoin.url"],
  BITCOIN_COOKIE_FILE: node.settings["bitcoin.cookie"],
  TMPDIR: dir,
};

/** Withdrawals above this height are not paid. */
let payable = 10n ** 9n;
const settled = (records) => [settledHeight(records) ?? 0n, payable].reduce((a, b) => (a < b ? a : b));
const onBitcoin = { bitcoin: node.bitcoin, confirmations: 2 };
const tasks = () => [
  createBatchProducer({ batchMs: 2_000, limits: batchLimits(2_000, 1_000) }),
  fakeProofs,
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
  const nonce = await service.pool.nonce(user.address);
  const fields = { chainId: 4242n, nonce, maxFeePerGas: 10n ** 9n, ...withdrawalCall(10n ** 17n, to) };
  const hash = await service.pool.add(signedBy(user.privateKey, fields));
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
  await node.createWallet();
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
  const argv = ["--from-bitcoin", "--bitcoin.confirmations", "2", "--datadir", join(dir, "node")];
  const ports = ["--http.port", String(port), "--authrpc.port", "0", "--health.port", "0"];
  startProgram("node", [...argv, ...ports], env);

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
