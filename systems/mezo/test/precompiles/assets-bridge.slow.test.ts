import { concat, fromHex, keccak256, toHex, toWord } from "@coracle/evm";
import { afterAll, beforeAll, expect, it } from "vitest";
import { encodeExtension } from "../../src/bridge/extension.ts";
import { bridgeStateAt, bridgeValidators, systemCallAfter } from "../../src/node/minting.ts";
import { assetsBridge, mintingInput, revisionInput } from "../../src/precompiles/assets-bridge/assets-bridge.ts";
import { BridgeState } from "../../src/precompiles/assets-bridge/state.ts";
import { btc } from "../../src/precompiles/btc.ts";
import { maintenance } from "../../src/precompiles/maintenance.ts";
import { NewSlots } from "../../src/precompiles/storage.ts";
import { ETHER } from "../genesis/fixtures.ts";
import { accounts, inputOf, TestChain } from "./chain.ts";

const token = `0x${"7b".repeat(20)}`;
const [owner, friend] = accounts as [Uint8Array, Uint8Array];
const recipient = new Uint8Array(20).fill(0xe7);
const lock = (sequence, amount = ETHER) => ({ sequence, recipient: friend, amount });

let chain: TestChain;
beforeAll(async () => {
  chain = await TestChain.open(1, { source_btc_token: token });
}, 60_000);
afterAll(() => chain.close());

const mint = (...locks) => {
  const data = mintingInput(locks, fromHex(token));
  return chain.node.mine({ systemCall: { to: assetsBridge.address, data, gasLimit: 500_000n } }).receipts[0]!.status;
};
const state = () => bridgeStateAt(chain.node.chain.state);
const out = (amount, { to = recipient, chainId = 0n, of = btc.address } = {}) =>
  inputOf(assetsBridge, "bridgeOut", of, amount, chainId, to);
const refused = (input) => expect(chain.call(1, assetsBridge.address, input)).rejects;

it("the bridge precompile mints only in system transactions, each deposit once and in order", async () => {
  const before = chain.balance(friend);
  expect(mint(lock(1n), lock(2n))).toBe(1);
  for (const wrong of [[lock(2n)], [lock(4n)], [lock(3n), lock(3n)]]) expect(mint(...wrong)).toBe(0);
  expect(chain.balance(friend)).toBe(before + 2n * ETHER);
  expect(await chain.view(assetsBridge, "getCurrentSequenceTip")).toEqual([2n]);
  expect(await chain.view(btc, "totalSupply")).toEqual([602n * ETHER]);
  await refused(mintingInput([lock(3n)], fromHex(token))).toThrow("nobody else can ask for it");
});

it("the bridge precompile burns withdrawals within its limits, and records their recipients", async () => {
  await refused(out(5n)).toThrow("only 0 can leave before block 25000");
  const set = (name, value) => chain.send(0, assetsBridge.address, inputOf(assetsBridge, name, btc.address, value));
  expect([set("setOutflowLimit", 100n), set("setMinBridgeOutAmount", 5n)]).toMatchObject([
    { status: 1 },
    { status: 1 },
  ]);
  for (const setter of ["setOutflowLimit", "setMinBridgeOutAmount"])
    await refused(inputOf(assetsBridge, setter, btc.address, 1n)).toThrow("only the owner");
  await refused(out(4n)).toThrow("at least 5 can be withdrawn");
  await refused(out(101n)).toThrow("only 100 can leave");
  await refused(out(5n, { to: new Uint8Array(20) })).toThrow("no address on Ethereum");
  await refused(out(5n, { to: new Uint8Array(21) })).toThrow("no address on Ethereum");
  await refused(out(5n, { chainId: 1n })).toThrow("not to chain 1");
  await refused(out(5n, { of: owner })).toThrow("is another token");
  await refused(out(60n)).toThrow("insufficient allowance");

  chain.send(1, btc.address, inputOf(btc, "approve", assetsBridge.address, 1000n));
  const supply = (await chain.view(btc, "totalSupply"))[0] as bigint;
  const { status, logs } = chain.send(1, assetsBridge.address, out(60n));
  expect(status).toBe(1);
  const topics = [
    keccak256(Buffer.from("AssetsUnlocked(uint256,bytes,address,address,uint256,uint8)")),
    ...[toWord(1), keccak256(recipient), concat(new Uint8Array(12), fromHex(token))],
  ];
  expect(logs[0]!.topics.map(toHex)).toEqual(topics.map(toHex));
  expect(toHex(logs[0]!.data)).toBe(toHex(concat(new Uint8Array(12), friend, toWord(60), toWord(0))));
  expect(state().withdrawal(1n)).toEqual({ sequence: 1n, recipient, amount: 60n });
  expect(await chain.view(btc, "totalSupply")).toEqual([supply - 60n]);
  expect(await chain.view(btc, "allowance", friend, assetsBridge.address)).toEqual([940n]);
  expect(await chain.view(assetsBridge, "getOutflowCapacity", btc.address)).toEqual([40n, 25_000n]);
  await refused(out(41n)).toThrow("only 40 can leave");
});

it("mezo_assetsUnlockedEvents is answered by the RPC thread from the database, without the chain's thread", async () => {
  expect(await chain.ask("mezo_assetsUnlockedEvents")).toEqual([
    { unlockSequence: "0x1", recipient: toHex(recipient), amount: "0x3c" },
  ]);
  expect(await chain.ask("mezo_assetsUnlockedEvents", "0x2")).toEqual([]);
  await expect(chain.ask("mezo_assetsUnlockedEvents", "0x0")).rejects.toThrow("numbers from 0x1 on");
});

it("only the owner can pause the bridge precompile, which then refuses withdrawals", async () => {
  await chain.call(1, assetsBridge.address, out(5n));
  const lockdown = inputOf(maintenance, "setBridgeLockdown", true, true);
  await expect(chain.call(1, maintenance.address, lockdown)).rejects.toThrow("only the owner");
  expect(chain.send(0, maintenance.address, lockdown).status).toBe(1);
  expect(await chain.view(maintenance, "getBridgeLockdown")).toEqual([true, true]);
  await refused(out(5n)).toThrow("withdrawals are paused");
});

it("a confirmed deposit is not minted while deposits are paused, but afterwards", () => {
  const next = lock(state().lastDeposit.number + 1n);
  const voters = bridgeValidators(chain.node.chain.state).map(({ publicKey }) => ({ publicKey, power: 1 }));
  const votes = { voters, extensions: voters.map((validator) => ({ validator, data: encodeExtension([next]) })) };
  const mintedUnder = (...lockdown) => {
    expect(chain.send(0, maintenance.address, inputOf(maintenance, "setBridgeLockdown", ...lockdown)).status).toBe(1);
    const before = chain.balance(friend);
    chain.node.mine({ systemCall: systemCallAfter(chain.node.chain.state, votes, 1n) });
    return chain.balance(friend) - before;
  };
  expect([mintedUnder(true, false), mintedUnder(false, true)]).toEqual([0n, ETHER]);
});

it("the bridge precompile uses new withdrawal sequence numbers after a restore, and finds the old ones", async () => {
  await refused(revisionInput(2n)).toThrow("only the chain itself");
  const bridge = new BridgeState(new NewSlots());
  for (const amount of [1n, 2n]) bridge.recordWithdrawal(recipient, amount, 1n);
  bridge.beginRevision(2n, 1_800_000_000n);
  expect(bridge.recordWithdrawal(recipient, 3n, 1n)).toBe(1_800_000_000_000_003n);
  bridge.beginRevision(3n, 1_800_000_001n);
  expect(bridge.recordWithdrawal(recipient, 4n, 1n)).toBe(1_800_000_001_000_004n);
  const all = [1n, 2n, 3n, 4n].map((place) => bridge.withdrawal(place));
  expect(all.map(({ sequence }) => sequence)).toEqual([1n, 2n, 1_800_000_000_000_003n, 1_800_000_001_000_004n]);
  expect(all.every((withdrawal) => toHex(withdrawal.recipient) === toHex(recipient))).toBe(true);
  for (const [place, { sequence }] of all.entries()) {
    expect(bridge.indexOf(sequence)).toBe(BigInt(place) + 1n);
    expect(bridge.indexOf(sequence + 1n)).toBe(BigInt(place) + 2n);
  }
});

it("the bridge's withdrawal limit resets every 25,000 blocks", () => {
  const bridge = new BridgeState(new NewSlots());
  bridge.withdrawalLimit.number = 100n;
  expect(bridge.recordWithdrawal(recipient, 70n, 24_999n)).toBe(1n);
  expect(bridge.capacity(24_999n)).toEqual({ left: 30n, resetHeight: 25_000n });
  expect(bridge.capacity(25_000n)).toEqual({ left: 100n, resetHeight: 50_000n });
  expect(bridge.recordWithdrawal(recipient, 10n, 25_001n)).toBe(2n);
  expect(bridge.capacity(49_999n).left).toBe(90n);
});
