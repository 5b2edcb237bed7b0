/** Payments of every kind, first under the sequencers' key and then with signers. A real Bitcoin node checks each script. */
import { setImmediate } from "node:timers/promises";
import { ChainNode, developmentGenesis, openChain, openView, randomAccounts, toHex } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { afterAll, expect, it } from "vitest";
import { auditBridge } from "../../src/audit/audit.ts";
import { confirmed } from "../../src/bitcoin/follow.ts";
import { unspentAt } from "../../src/bitcoin/utxos.ts";
import { adoptMints } from "../../src/bridge/blocks/rebuilt-mints.ts";
import { Bridge } from "../../src/bridge/bridge.ts";
import { depositAddressOf } from "../../src/bridge/deposits/deposit-address.ts";
import { rollupOf } from "../../src/bridge/ledger/rollup.ts";
import { bridgeStatus } from "../../src/bridge/status/status.ts";
import { findTransfers } from "../../src/bridge/status/transfers.ts";
import { planForward } from "../../src/bridge/sweeps/sweep-plan.ts";
import { openWallet } from "../../src/bridge/transactions/wallet.ts";
import { WITHDRAWALS_ADDRESS, withWithdrawals } from "../../src/bridge/withdrawals/withdrawals.ts";
import { Cosigner } from "../../src/custody/cosigner.ts";
import { parseRequest } from "../../src/custody/protocol.ts";
import { parseCustody, publicKeyOf } from "../../src/custody/setting.ts";
import { settledTransfers } from "../../src/custody/transfers.ts";
import { openVaults } from "../../src/custody/vaults.ts";
import { DepositService } from "../../src/deposits/service.ts";
import { changesAfterMints, decodeMint, mintsDue } from "../../src/records/mints.ts";
import { numberOf, recordNames } from "../../src/records/names.ts";
import { floorChange } from "../../src/sequencer/version-floor.ts";
import { onSameChain } from "../../src/settlement/same-chain.ts";
import { approvedRefund, approveRefund, revokeRefund } from "../../src/signer/refund-approvals.ts";
import { startBitcoin } from "../support/bitcoin-node.ts";
import { memoryRecords } from "../support/records.ts";
import { tempDir } from "../support/temporary.ts";

const LIMITS = { confirmations: 2, maxFeeRate: 200, maxInputs: 200, yieldNow: setImmediate };
const SLOW = { timeout: 120_000 };
const [operator, alice, bob, ...holders] = randomAccounts(5);
const [dir, records, node] = [tempDir(), memoryRecords(), await startBitcoin()];
const genesis = withWithdrawals(
  developmentGenesis({ chainId: 7n, accounts: [], balance: 0n, gasLimit: 30_000_000n, timestamp: 0n, fork: "prague" }),
);
const chain = await openChain({ dir, genesis, isTemporary: true });
afterAll(() => Promise.all([node.stop(), chain.close()]));
const [rollup, wallet] = [new ChainNode(chain), openWallet(operator.privateKey, "regtest", setImmediate)];
const record = async (changes) => records.write(changes);
const { signal } = new AbortController();
const service = new DepositService({ records, record, bitcoin: node.address });

const setting = `102;${wallet.address};2:${holders.map(({ privateKey }) => publicKeyOf(privateKey))}`;
const custody = parseCustody(setting, "regtest");
const [keyVault, vault] = custody.vaults;
const signers = holders.map(({ privateKey: key }, index) => {
  const folder = tempDir();
  const cosigner = new Cosigner({
    ...{ ...LIMITS, key, custody, chain: "regtest", allowsUnbacked: false },
    bitcoin: confirmed(node.bitcoin, LIMITS.confirmations),
    rollup: settledTransfers(chain, () => chain.head.number),
    approvedRefund: (id) => approvedRefund(folder, id),
  });
  const sign = (request) =>
    cosigner.update().then(() => cosigner.sign(parseRequest(JSON.parse(JSON.stringify(request)))));
  return { name: `signer ${index}`, folder, cosigner, sign };
});
const vaults = openVaults({
  ...LIMITS,
  list: custody.vaults,
  signers: () => signers,
  sequencersKey: operator.privateKey,
  timeoutMs: 60_000,
  signal,
});
const open = (more = {}) =>
  new Bridge({
    ...{ ...LIMITS, records, record, wallet, startHeight: 102, logger: silentLogger, rollup: rollupOf(chain), ...more },
    bitcoin: onSameChain(node.bitcoin, { records, record, signal }),
    settled: () => chain.head.number,
  });
let bridge = open();

async function blocks(count: number): Promise<void> {
  for (let block = 0; block < count; block++) {
    await node.mine();
    while (await bridge.round());
    const withdrawals = mintsDue(records);
    if (withdrawals.length > 0) records.write(changesAfterMints(rollup.mine({ withdrawals }).block, records));
  }
}

/** Resolves with the txid. The payment is output 0. */
const pay = async (address: string, btc: number, account?: Uint8Array): Promise<string> => {
  const outputs = [{ [address]: btc }, ...(account ? [{ data: toHex(account).slice(2) }] : [])];
  return (await node.ask("send", outputs, null, "unset", 2, { change_position: 1 })).txid;
};
const status = () => bridgeStatus(records, chain);
const transfer = (id: string) => findTransfers({ records, rollup: rollupOf(chain) }, id)[0];
const states = (...ids: string[]) => ids.map((id) => transfer(id)?.state);
const balanceOf = ({ address }) => Number(chain.state.account(address)?.balance ?? 0) / 1e18;
const addressOf = ({ address }) => service.addressFor(toHex(address));
const received = (address: string) => node.ask("getreceivedbyaddress", address);
const mineTo = async (address: string) => (await node.ask("getblock", (await node.mine(1, address))[0])).tx[0];

async function audit() {
  await chain.flush();
  const unspent = (...scripts) => unspentAt(node.address, ...scripts);
  return auditBridge({ view: await openView(dir, genesis), records, bitcoin: node.bitcoin, unspent });
}

let [coinbase, formerAddress] = ["", ""];

it("an ordinary payment to an account's address is credited one block later than a direct deposit", SLOW, async () => {
  coinbase = await mineTo(wallet.address);
  await node.createWallet();
  records.write([[recordNames.key, operator.privateKey]]);
  await expect(addressOf(alice)).rejects.toThrow("takes no deposits yet");
  await blocks(1);
  await expect(addressOf(alice)).rejects.toThrow("once all sequencers are upgraded");
  records.write([floorChange()]);
  formerAddress = await addressOf(alice);
  const ids = [await pay(formerAddress, 0.5), await pay(formerAddress, 0.00001)];
  await blocks(1);
  expect(states(...ids)).toEqual(["confirming", "confirming"]);
  await blocks(2);
  expect(states(...ids)).toEqual(["credited", "waiting"]);
  expect(balanceOf(alice)).toBeCloseTo(0.5, 4);
  expect(status()).toMatchObject({ problems: [], stuck: `1 payment is not forwarded or refunded yet: ${ids[1]}:0` });
  await expect(service.refund(`${ids[0]}:0`, formerAddress)).rejects.toThrow("no confirmed payment that waits");

  // A rebuild has only the mints, and reads Bitcoin again.
  const rebuilt = memoryRecords();
  const mints = Array.from(records.list("credit/"), ([name, mint]) => ({
    ...decodeMint(mint),
    number: numberOf(name),
  }));
  rebuilt.write(adoptMints(rebuilt, mints));
  const next = open({ records: rebuilt, record: async (changes) => rebuilt.write(changes) });
  while (await next.round());
  for (const id of [ids[0], `${ids[0]}:0`])
    expect(findTransfers({ records: rebuilt, rollup: rollupOf(chain) }, id)).toEqual([transfer(ids[0])]);
});

it(
  "the sequencers' key refunds a deposit without an account, and a coinbase that the audit has found",
  SLOW,
  async () => {
    const [unnamed, home] = [await pay(wallet.address, 0.25), await node.ask("getnewaddress")];
    const immature = await mineTo(wallet.address);
    const problem = expect.stringContaining("Run: mojave-sequencer find-deposits");
    expect(await audit()).toMatchObject({ isClean: false, differences: [{ id: `${coinbase}:0`, problem }] });
    expect(await service.findAll(undefined)).toMatchObject([{ outpoint: `${coinbase}:0` }]);
    await blocks(1);
    expect(states(unnamed, coinbase, immature)).toEqual(["stuck", "stuck", "stuck"]);
    await expect(service.refund(unnamed, wallet.address)).rejects.toThrow("the bridge's own");
    for (const id of [unnamed, coinbase, immature]) await service.refund(transfer(id).id, home);
    await blocks(3);
    expect(states(unnamed, coinbase, immature)).toEqual(["returned", "returned", "waiting"]);
    expect(await received(home)).toBeCloseTo(50.25, 4);
    expect(status()).toMatchObject({ problems: [], shortfall: "0" });
  },
);

it(
  "a payment to the next vault is shown, fails health while it is overdue, and is credited after the move",
  SLOW,
  async () => {
    records.write([[recordNames.custody, Buffer.from(setting)]]);
    bridge = open({ vaults });
    const early = await pay(vault.address, 0.2, bob.address);
    await blocks(2);
    expect(status().problems).toEqual([expect.stringContaining(`Pay it to the present address, ${wallet.address}`)]);
    expect(states(early)).toEqual(["waiting"]);
    expect((await audit()).unswept).toContainEqual({ id: `${early}:0`, to: toHex(bob.address), amount: String(2e17) });
    await node.mine(12);
    await blocks(1);
    expect(status().problem).toContain(`${early}:0 is not forwarded`);
    await pay(wallet.address, 0.001, WITHDRAWALS_ADDRESS);
    await blocks(6);
    expect(balanceOf(bob)).toBeCloseTo(0.2, 4);
  },
);

it("a payment to a forgotten address is found, and a leader can't forward it for another account", SLOW, async () => {
  const outpoint = `${await pay(await addressOf(bob), 0.1)}:0`;
  await pay(formerAddress, 0.1);
  records.write(Array.from(records.list("unpaid-address/"), ([name]) => [name, undefined]));
  await blocks(2);
  expect(transfer(outpoint)).toBeUndefined();

  const input = { outpoint, satoshis: 10_000_000n, vault, to: alice.address, isAtAccount: true };
  const source = { vault: 1, account: toHex(alice.address), satoshis: "10000000" };
  const planned = planForward({ vaults: custody.vaults, vault, feeRate: 2 }, input);
  const signed = await vaults.sign(planned, { kind: "forward", numbers: [], feeRate: 2, coin: outpoint, source });
  // With the true control block, only the signatures are left to refuse it.
  const [claimed, actual] = [alice, bob].map(
    ({ address }) => depositAddressOf(wallet.script, vault, address).quorum.controlBlock,
  );
  signed.set(actual, Buffer.from(signed).indexOf(claimed));
  expect(await node.bitcoin.send(signed)).toMatch(/signature/i);

  await expect(service.findOne(toHex(alice.address), outpoint)).rejects.toThrow("pays no address of this account");
  expect(await service.findOne(toHex(bob.address), outpoint)).toBe(true);
  await blocks(3);
  expect([balanceOf(alice), balanceOf(bob)]).toEqual([expect.closeTo(0.6, 4), expect.closeTo(0.3, 4)]);
});

it("signers refund a deposit once, when enough of their operators have approved the address", SLOW, async () => {
  const [id, home] = [await pay(vault.address, 0.3), await node.ask("getnewaddress")];
  await blocks(2);
  await service.refund(id, home);
  await approveRefund(signers[0].folder, id, formerAddress);
  await approveRefund(signers[1].folder, id, home);
  await revokeRefund(signers[1].folder, id);
  await blocks(1);
  expect(status().problem).toMatch(/signer 0: it plans another .* signer 1: its operator has not approved/);
  for (const { folder } of signers) await approveRefund(folder, id, home);
  await blocks(3);
  expect([states(id), await received(home)]).toEqual([["returned"], expect.closeTo(0.3, 4)]);
  const again = await signers[0].sign({ kind: "refund", coin: id, numbers: [], feeRate: 2, txid: id });
  expect(again).toEqual({ refusal: expect.stringContaining("refunded already") });
  expect([status(), signers[0].cosigner.status()]).toMatchObject([
    { problems: [], shortfall: "0" },
    { shortfall: "0" },
  ]);
  const report = await audit();
  expect([report.isClean, report.owed, report.unchecked]).toEqual([true, "0", undefined]);
});

it("the audit fails if a former key takes a payment, until the account is repaid", SLOW, async () => {
  const outpoint = `${await pay(formerAddress, 0.1)}:0`;
  const spendInfo = depositAddressOf(wallet.script, keyVault, alice.address);
  const theft = await wallet.sign({
    coins: [{ outpoint, satoshis: 10_000_000n, height: 0, script: spendInfo.script, spendInfo }],
    outputs: [{ script: wallet.scriptOf(await node.ask("getnewaddress")), value: 9_999_000n }],
    tag: { first: 0n, detail: 0 },
  });
  expect(await node.bitcoin.send(theft)).toBeUndefined();
  await blocks(2);
  expect(states(outpoint)).toEqual(["stuck"]);
  expect((await audit()).differences).toMatchObject([{ id: outpoint, problem: expect.stringContaining("was taken") }]);
  await pay(vault.address, 0.1, alice.address);
  await blocks(1);
  expect((await audit()).isClean).toBe(true);
});
