/**
 * Tests both versions of the compiled contract on a local Ethereum, with a sidecar's service and validators' watches.
 */
import { encodeRequest } from "@coracle/base/json-rpc";
import { addressOfKey, concat, fromHex, toHex } from "@coracle/evm";
import { silentLogger as logger } from "@coracle/pod";
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import {
  bitcoinBridge,
  ecdsa,
  entryOf,
  handoverDigest,
  type PayoutContract,
  signWithdrawal,
} from "../../src/bridge/attestation.ts";
import { connectSidecar } from "../../src/bridge/client.ts";
import { inputOf } from "../../src/bridge/contract-client.ts";
import { connectEthereum, type EthereumNode } from "../../src/bridge/ethereum-node.ts";
import { LockedEvents } from "../../src/bridge/events.ts";
import { TEST_TOKEN } from "../../src/bridge/networks.ts";
import { Payouts } from "../../src/bridge/payouts.ts";
import { serveSidecar } from "../../src/bridge/service.ts";
import { WithdrawalWatch } from "../../src/bridge/withdrawal-watch.ts";
import { lock } from "../../src/ethereum/coins.ts";
import { bridgeCreation } from "../../src/ethereum/creation.ts";
import { openEthereum, type TestEthereum } from "../../src/ethereum/open.ts";
import { encodeCall, openSender, type Sender } from "../../src/ethereum/sender.ts";
import { accountOf } from "../../src/keys/account.ts";
import { address, array, encodeValues } from "../../src/precompiles/abi.ts";
import { addresses } from "../../src/precompiles/addresses.ts";
import type { Withdrawal } from "../../src/precompiles/assets-bridge/state.ts";
import { FIRST_CONTRACT } from "./first-contract.ts";

const COIN = 10n ** 18n;
const SOON = { timeout: 60_000, interval: 20 };
const keys = [1, 2, 3, 4, 5, 6]
  .map((byte) => new Uint8Array(32).fill(byte))
  .sort((a, b) => Buffer.compare(addressOfKey(a), addressOfKey(b)));
const accounts = keys.map(ecdsa.accountOf);
const founders = accounts.slice(0, 4);
const token = fromHex(TEST_TOKEN.toLowerCase());
const someone = (byte: number) => new Uint8Array(20).fill(byte);
const { signal } = new AbortController();

const dir = tempDir(beforeAll, afterAll);
let ethereum: TestEthereum;
let node: EthereumNode;
let sender: Sender;
beforeAll(async () => {
  ethereum = await openEthereum({ dir, address: "127.0.0.1:0", blockMs: 20 });
  node = await connectEthereum({ address: `http://127.0.0.1:${ethereum.port}`, requestsPerMinute: 1e6 });
  sender = await openSender(node, signal);
}, 60_000);
afterAll(async () => {
  node.close();
  await ethereum.stop();
});

const ask = (to: string, data: string) => node.request("eth_call", [{ to, data }, "latest"], signal);
const balanceOf = async (owner: Uint8Array) =>
  BigInt(String(await ask(TEST_TOKEN, encodeCall("balanceOf(address)", toHex(owner)))));

/** Deploys a bridge, and locks a coin in it. */
async function deploy(version: number): Promise<string> {
  const values = encodeValues([address, array(address)], [token, founders.map((account) => fromHex(account))]);
  const data = version === 1 ? FIRST_CONTRACT + toHex(values).slice(2) : bridgeCreation(TEST_TOKEN, founders);
  const [receipt] = await sender.send([{ data }]);
  const bridge = String(receipt?.contractAddress);
  await lock(node, { bridge, token: TEST_TOKEN }, COIN, toHex(someone(1)), signal);
  return bridge;
}

describe("the bridge contract", () => {
  const withdrawal = { sequence: 1n, recipient: someone(2), amount: COIN / 4n };
  let bridge: string;
  let payoutContract: PayoutContract;
  beforeAll(async () => {
    bridge = await deploy(2);
    payoutContract = { chainId: 31_337n, token, bridge: fromHex(bridge), mezoChainId: 31_611n };
  });

  it("pays for signatures of more than two thirds of the validators, and no others", async () => {
    const signed = (signers: readonly number[], other = {}) =>
      signers.map((index) => signWithdrawal(withdrawal, { ...payoutContract, ...other }, keys[index]!));
    const attest = (signatures: readonly Uint8Array[], change = {}) => {
      const values = [{ ...entryOf(withdrawal, token), ...change }, concat(...signatures)];
      return ask(bridge, inputOf(bitcoinBridge(bridge), "attestBridgeOutWithSignatures", values));
    };
    const three = signed([0, 1, 2]);
    await attest(three);
    for (const signatures of [
      signed([0, 1]),
      signed([0, 1, 1]),
      signed([1, 0, 2]),
      signed([0, 1, 5]),
      [...three, new Uint8Array(1)],
      ...[{ chainId: 1n }, { bridge: token }, { mezoChainId: 31_612n }, { mezoChainId: undefined }].map((other) =>
        signed([0, 1, 2], other),
      ),
    ])
      await expect(attest(signatures)).rejects.toThrow("revert");
    for (const change of [{ amount: COIN }, { unlockSequenceNumber: 2n }, { recipient: someone(3) }, { chain: 1n }])
      await expect(attest(three, change)).rejects.toThrow("revert");
  });

  it("refuses a deposit for an address whose key nobody has", async () => {
    const error = encodeCall("RecipientHasNoKey()");
    const errorFor = async (recipient: string) => {
      const call = { to: bridge, data: encodeCall("bridgeTBTC(uint256,address)", COIN, recipient) };
      const body = encodeRequest("eth_call", [call, "latest"], 1);
      const request = { method: "POST", headers: { "content-type": "application/json" }, body };
      return (await (await fetch(`http://127.0.0.1:${ethereum.port}`, request)).json()).error.data;
    };
    for (const recipient of ["0x1", "0x100", addresses.assetsBridge, bridge, TEST_TOKEN])
      expect(await errorFor(recipient)).toBe(error);
    expect(await errorFor(toHex(someone(0x7b)))).toBe(encodeCall("InsufficientAllowance()"));
  });

  it("changes signers only with a quorum of both the old and the new set, and a later timestamp", async () => {
    const input = (next: readonly number[], asOf: bigint, signers: readonly number[]) => {
      const handover = { accounts: next.map((index) => accounts[index]!), asOf };
      const signatures = signers.map((index) => ecdsa.sign(handoverDigest(handover, payoutContract), keys[index]!));
      const values = [handover.accounts.map((account) => fromHex(account)), asOf, concat(...signatures)];
      return inputOf(bitcoinBridge(bridge), "handOver", values);
    };
    const refused = (data: string) => expect(ask(bridge, data)).rejects.toThrow("revert");
    await refused(input([3, 4], 20n, [2, 3, 4]));
    await refused(input([3, 4], 20n, [0, 1, 2, 3]));
    await refused(input([], 20n, [0, 1, 2, 3]));
    await sender.send([{ to: bridge, data: input([3, 4], 20n, [1, 2, 3, 4]) }]);
    await refused(input([0], 30n, [0, 1, 2, 3]));
    await refused(input([0], 20n, [0, 3, 4]));
    await ask(bridge, input([0], 30n, [0, 3, 4]));
  });
});

/** A sidecar, and a node for each of the keys. */
async function start(bridge: string, withdrawals: readonly Withdrawal[], options = {}) {
  const payouts = new Payouts({ node, bridge, logger, signal, ...options });
  const parts = { events: new LockedEvents(), notReady: () => undefined, payouts };
  const service = await serveSidecar({ ...parts, version: "1", address: "127.0.0.1:0" });
  const sidecar = connectSidecar(`127.0.0.1:${service.port}`, 30_000);
  onTestFinished(async () => {
    sidecar.close();
    await service.stop();
    await payouts.idle();
  });
  const pool = { chainId: 31_611n, time: 100n, validators: founders, privileged: founders };
  const own = { chainId: 31_337, bridge, token: toHex(token) };
  const watches = keys.map(
    (key) =>
      new WithdrawalWatch({
        sidecar,
        withdrawals: () => ({ count: BigInt(withdrawals.length), token, get: (at) => withdrawals[Number(at) - 1]! }),
        validatorSet: () => pool,
        ethereum: () => own,
        privateKey: () => key,
        logger: { info() {}, warn() {} },
        now: () => 100_000,
      }),
  );
  const watch = watches[0]!;
  const round = async (signers = [0, 1, 2]) => {
    for (const index of signers) await watches[index]?.poll();
    await payouts.idle();
    return withdrawals.map(({ sequence }) => watch.transfer(sequence)?.state);
  };
  return { sidecar, own, pool, watch, round };
}

const numbered = (recipient: Uint8Array, amounts: readonly bigint[]): Withdrawal[] =>
  amounts.map((amount, index) => ({ sequence: BigInt(index + 1), recipient, amount }));

describe.each([1, 2])("with a contract of version %i", (version) => {
  it("a batch is paid despite an unpayable withdrawal, and a reused sequence number never counts as paid", async () => {
    const bridge = await deploy(version);
    const account = accountOf(new Uint8Array(32).fill(10 + version));
    const recipient = someone(10 + version);
    const withdrawals = numbered(recipient, [2n * COIN, 1n, 2n]);
    const { watch, round } = await start(bridge, withdrawals, { account });
    await expect.poll(() => round().then(() => watch.failure), SOON).toContain("has 0 ETH, too little");

    await sender.send([{ to: toHex(account.address), value: COIN }]);
    await expect.poll(() => round(), SOON).toEqual(["stuck", "paid", "paid"]);
    expect(await balanceOf(recipient)).toBe(3n);
    expect(await node.request("eth_getTransactionCount", [toHex(account.address), "latest"], signal)).toBe("0x1");
    expect(watch).toMatchObject({ waiting: 1, owed: 2n * COIN, failure: undefined, oldest: { id: "1" } });
    expect(watch.problems).toEqual([expect.stringContaining("Number 1 waits for more tBTC in the bridge's contract")]);

    const restored = await start(bridge, [...withdrawals.slice(0, 2), { ...withdrawals[2]!, recipient: someone(9) }]);
    await expect.poll(() => restored.round(), SOON).toEqual(["stuck", "paid", "stuck"]);
    expect(restored.watch.transfer(3n)?.waitsFor).toContain("has paid its number to another withdrawal");
  }, 120_000);
});

it("the contract's signers follow the validator pool, and the new ones can pay withdrawals", async () => {
  const withdrawals: Withdrawal[] = [];
  const { pool, watch, round } = await start(await deploy(2), withdrawals);
  const next = [0, 4, 5].map((index) => accounts[index]!);
  Object.assign(pool, { validators: next, privileged: next });
  await expect.poll(() => round([0, 1, 2, 4, 5]).then(() => watch.signers.signers?.accounts), SOON).toEqual(next);
  withdrawals.push(...numbered(someone(20), [5n]));
  await expect.poll(() => round([0, 4, 5]), SOON).toEqual(["paid"]);
  expect(await balanceOf(someone(20))).toBe(5n);
}, 120_000);

it("validators of an older version still get withdrawals paid, and a non-validator's signature is refused", async () => {
  const { sidecar } = await start(await deploy(1), []);
  const withdrawal = { sequence: 1n, recipient: someone(21), amount: 7n };
  const attest = (index: number) =>
    sidecar.attest(withdrawal, signWithdrawal(withdrawal, { chainId: 31_337n, token }, keys[index]!));
  await expect.poll(() => attest(5).catch(String), SOON).toContain("knows no validator");
  await expect.poll(() => Promise.all([0, 1, 2].map(attest)), SOON).toEqual([true, true, true]);
  expect(await balanceOf(someone(21))).toBe(7n);
}, 120_000);

it("validators sign no withdrawal for a bridge contract other than their chain's", async () => {
  const { own, watch, round } = await start(await deploy(2), numbered(someone(22), [1n]));
  own.bridge = toHex(someone(23));
  expect(await round()).toEqual(["waiting"]);
  expect(watch.failure).toContain("The sidecar that pays has another Ethereum: its contract is");
}, 120_000);

it("validators report that the sidecar has no account for gas, before anybody withdraws", async () => {
  const provider: EthereumNode = {
    request: async (method, ...rest) => (method === "eth_accounts" ? [] : node.request(method, ...rest)),
    close() {},
  };
  const { watch, round } = await start(await deploy(2), [], { node: provider });
  await round();
  expect(watch.failure).toContain("has no account to pay Ethereum's fees from");
}, 120_000);
