/** What the simulation replaces by stand-ins: real signatures, and a real node's mempool. */
import { afterAll, expect, it } from "vitest";
import { readBitcoin } from "../../src/audit/bitcoin.ts";
import { rpcOf } from "../../src/bitcoin/rpc.ts";
import { Bridge } from "../../src/bridge/bridge.ts";
import { bridgeHealth } from "../../src/bridge/status/health.ts";
import { feeWalletOf } from "../../src/bridge/transactions/fee-wallet.ts";
import { openWallet } from "../../src/bridge/transactions/wallet.ts";
import { sendForced } from "../../src/forced/send.ts";
import { committerWallet } from "../../src/settlement/committer.ts";
import { settlementStatus } from "../../src/settlement/status.ts";
import { CommitmentSubmitter } from "../../src/settlement/submitter.ts";
import { ACCOUNT, RollupModel } from "../bridge/sim/rollup.ts";
import { proven } from "../support/batches.ts";
import { NOBODY, startBitcoin } from "../support/bitcoin-node.ts";
import { tempChain } from "../support/temporary.ts";
import { testTerm } from "../support/term.ts";

const node = await startBitcoin();
afterAll(() => node.stop());
await node.createWallet(3);

let estimate = 2;
const bitcoin = { ...node.bitcoin, feeMarket: async () => ({ ...(await node.bitcoin.feeMarket(3)), estimate }) };
const withoutDataRelay = { ...bitcoin, test: async () => [undefined, "txn-datacarrier-nonstandard"] };
const rollup = new RollupModel();
const term = testTerm(await tempChain(), { records: rollup.records });
const wallet = committerWallet(term.key, "regtest");
const OPTIONS = { confirmations: 1, maxFeeRate: 200, fromHeight: 103 };
const submitter = new CommitmentSubmitter(term, bitcoin, wallet, OPTIONS);

const mineOnly = (...txids: unknown[]) => node.ask("generateblock", `addr(${NOBODY})`, txids);
const missBlocks = async () => {
  for (let block = 0; block < 3; block++) await mineOnly();
};
/** The highest rate of an unconfirmed transaction with its ancestors. */
const bestRate = async () =>
  Math.max(
    ...Object.values(await node.ask("getrawmempool", true)).map(
      (each) => (each.fees.ancestor * 1e8) / each.ancestorsize,
    ),
  );

it("nothing is spent on a node that relays no data", async () => {
  await mineOnly(await node.ask("sendtoaddress", wallet.address, 0.0002));
  await term.record(proven(1n));
  expect(await new CommitmentSubmitter(term, withoutDataRelay, wallet, OPTIONS).round()).toContain("does not relay");
  const forced = sendForced({ bitcoin: withoutDataRelay, call: rpcOf(node.address) }, Buffer.alloc(100));
  await expect(forced).rejects.toThrow(/does not relay.*Nothing was spent/);
  expect(await node.ask("getrawmempool")).toEqual([]);
});

it("empty blocks raise no fee", async () => {
  await submitter.round();
  for (let block = 0; block < 6; block++) await mineOnly().then(() => submitter.round());
  expect(await bestRate()).toBeCloseTo(2, 1);
});

it("a poor committer says what is missing, and exactly that frees its commitment", async () => {
  await submitter.round();
  estimate = 100;
  await missBlocks();
  const [, missing] = /(\d+) satoshis are missing/.exec(await submitter.round());
  await mineOnly(await node.ask("sendtoaddress", wallet.address, Number(missing) / 1e8));
  expect(await submitter.round()).toBeUndefined();
  expect(await bestRate()).toBeCloseTo(100);
  await node.mine();
  await submitter.round();
  expect(settlementStatus(term.records).committed).toBe(1);
});

it("the committer's reserve pays for a pinned payout, at no cost to recipients or deposits", async () => {
  estimate = 2;
  const yieldNow = async () => undefined;
  const vault = openWallet(term.key, "regtest", yieldNow);
  const feeWallet = () => feeWalletOf(term.records, wallet);
  const settings = { ...OPTIONS, startHeight: 103, maxInputs: 9, settled: () => rollup.height };
  const bridge = new Bridge({ ...term, ...settings, bitcoin, rollup, wallet: vault, feeWallet, yieldNow });
  const work = async () => {
    while (await bridge.round());
    await submitter.round();
    rollup.mine();
  };
  await node.ask("send", [
    { [vault.address]: 0.5 },
    { data: Buffer.from(ACCOUNT).toString("hex") },
    { [wallet.address]: 1 },
  ]);
  await term.record(proven(2n));
  await node.mine().then(work);
  await node.mine().then(work);
  const home = (await node.ask("getnewaddress", "", "bech32")) as string;
  rollup.withdraw(5_000_000n, home);
  await work();
  const [txid] = (await node.ask("getrawmempool")) as string[];
  const customers = [];
  for (let count = 0; count < 12; count++) customers.push({ [`${await node.ask("getnewaddress")}`]: 0.0001 });
  await node.ask("send", customers, null, "unset", 6, { inputs: [{ txid, vout: 0 }], include_unsafe: true });
  estimate = 10;
  await missBlocks().then(work);
  expect(await bestRate()).toBeCloseTo(10, 0);
  await node.mine().then(work);
  expect(bridgeHealth({ records: term.records, rollup })).toEqual({ waiting: 0, shortfall: "0", problems: [] });
  expect(await readBitcoin(bitcoin, vault.script, 103, await bitcoin.tip())).toMatchObject({
    held: 45_000_000n,
    payments: [{ satoshis: 5_000_000n - 2n * 143n }],
  });
});

it("force raises its fee up to the user's limit, and pays no more than that", async () => {
  estimate = 90;
  const bumping = { maxFeeRate: 50, log: () => undefined, pollMs: 20 };
  const sent = sendForced({ bitcoin, call: rpcOf(node.address), feeRate: 1.5, bumping }, Buffer.alloc(900));
  await Promise.race([sent, expect.poll(() => node.ask("getrawmempool")).toHaveLength(2)]);
  await missBlocks();
  await expect.poll(bestRate).toBeCloseTo(50, 0);
  const waiting = await node.ask("getrawmempool", true);
  await node.mine();
  const { reveal, fee } = await sent;
  expect(Number(fee)).toBe(Math.round(waiting[reveal].fees.ancestor * 1e8));
});
