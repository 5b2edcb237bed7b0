import { fromHex, toHex, toWord } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { factsExtension } from "../../src/bridge/extension.ts";
import { factsToReport } from "../../src/node/contract-facts.ts";
import { recordingCall } from "../../src/node/minting.ts";
import { assetsBridge, mintingInput } from "../../src/precompiles/assets-bridge/assets-bridge.ts";
import { maintenance } from "../../src/precompiles/maintenance.ts";
import { NewSlots } from "../../src/precompiles/storage.ts";
import { ContractRecord } from "../../src/precompiles/validator-pool/contract-record.ts";
import { validatorPool } from "../../src/precompiles/validator-pool/pool.ts";
import { BRIDGE_PRIVILEGE, ValidatorPoolState } from "../../src/precompiles/validator-pool/state.ts";
import { accounts, inputOf, TestChain } from "./chain.ts";

const [token, contract] = ["7b", "b1"].map((byte) => `0x${byte.repeat(20)}`);
const description = { moniker: "", identity: "", website: "", securityContact: "", details: "" };
const withoutRules = { storage: () => new Uint8Array(32) };
const voters = [0, 1, 2, 3, 4].map((index) => ({ publicKey: String(index), power: 1 }));
const votesFor = (facts, count) => ({
  voters,
  extensions: voters.slice(0, count).map((validator) => ({ validator, data: factsExtension(facts) })),
});

async function openChain() {
  const chain = await TestChain.open(5, { source_btc_token: token });
  onTestFinished(() => chain.close());
  return chain;
}

function poolOf(count: number) {
  const slots = new NewSlots();
  const pool = new ValidatorPoolState(slots);
  const operators = Array.from({ length: count }, (_, index) => toWord(index + 1).slice(12));
  for (const [index, operator] of operators.entries())
    pool.join({ operator, publicKey: toWord(index + 1), description }, 1n);
  return { slots, pool, operators };
}

it("the chain lets a second signer leave only once the votes say that the contract has followed", async () => {
  const chain = await openChain();
  const report = (count, threshold) => {
    const signers = {
      accounts: accounts
        .slice(0, count)
        .map((account) => toHex(account))
        .sort(),
      threshold,
      isFixed: false,
    };
    return factsToReport(chain.node.chain.state, contract, signers);
  };
  const record = (facts) => chain.node.mine({ systemCall: recordingCall(votesFor(facts, 4)) });
  const leave = (index) => chain.send(index, validatorPool.address, inputOf(validatorPool, "leave")).status;
  expect(report(5, 4)).toBeUndefined();
  const data = mintingInput([{ sequence: 1n, recipient: accounts[0], amount: 1n }], fromHex(token));
  chain.node.mine({ systemCall: { to: assetsBridge.address, data, gasLimit: 500_000n } });
  expect(recordingCall(votesFor(report(5, 4), 3))).toBeUndefined();
  expect(chain.send(0, assetsBridge.address, inputOf(assetsBridge, "recordContract", report(5, 4))).status).toBe(0);
  record(report(5, 4));
  expect(report(5, 4)).toBeUndefined();

  expect([leave(4), leave(3)]).toEqual([1, 0]);
  expect(report(5, 4)).toBeUndefined();
  record(report(4, 3));
  expect([leave(3), leave(2)]).toEqual([1, 0]);
  chain.send(0, validatorPool.address, inputOf(validatorPool, "removePrivilege", [accounts[2]], BRIDGE_PRIVILEGE));
  expect(leave(2)).toBe(0);
  chain.send(0, maintenance.address, inputOf(maintenance, "setBridgeLockdown", false, true));
  expect(leave(2)).toBe(1);
});

it.each([
  ["need their quorum too, since a handover to them may be under way", false, 5],
  ["may all leave if the contract's signers never change", true, 3],
])("validators that are no signers yet %s", (_, isFixed, staying) => {
  const { pool, operators } = poolOf(7);
  for (const operator of operators) pool.privileged(BRIDGE_PRIVILEGE).add(operator);
  const record = new ContractRecord(new NewSlots(), pool);
  record.write({ address: fromHex(contract), isFixed, threshold: 3, signers: [true, true, true] });
  expect(() => {
    for (const operator of operators.toReversed()) {
      record.release(operator);
      pool.leave(operator);
    }
  }).toThrow("withdrawals could not be paid");
  expect(pool.validators.size).toBe(staying);
});

it("the pool refuses the 1,001st validator, but only under the rule", async () => {
  const { slots, pool } = poolOf(1000);
  [pool.owner.bytes, pool.maxValidators.number] = [accounts[0], 2000n];
  pool.applications.add({ operator: accounts[1], publicKey: toWord(5000), description });
  const call = { caller: accounts[0], block: { number: 1n }, slots, emit() {} };
  const approve = (state) => validatorPool.methods.approveApplication.run({ ...call, state }, accounts[1]);
  const { node } = await openChain();
  expect(() => approve(node.chain.state)).toThrow("there are 1000 validators; no more may join");
  expect(approve(withoutRules)).toEqual([true]);
});

it.each([
  ["recordContract", new Uint8Array(24)],
  ["cancelWithdrawal", 1n],
  ["settleWithdrawal", 1n],
  ["getSettlement", 1n],
])("before its rule, %s has the gas and the result of an unknown method", (name, value) => {
  const host = { caller: accounts[0], value: 0n, gas: 100_000n, state: withoutRules, block: { number: 1n } };
  const input = inputOf(assetsBridge, name, value);
  expect(assetsBridge.run({ ...host, input })).toEqual(assetsBridge.run({ ...host, input: input.with(0, ~input[0]) }));
});
