import { crc32 } from "node:zlib";
import { afterEach, expect, it, onTestFinished } from "vitest";
import { fromHex, toHex } from "../../src/bytes/hex.ts";
import { ChainNode } from "../../src/chain/node.ts";
import { openChain } from "../../src/chain/open.ts";
import { createdAddress } from "../../src/crypto/address.ts";
import { DevelopmentNode } from "../../src/dev/node.ts";
import { withContracts } from "../../src/dev/predeploy.ts";
import { cacheBlocks } from "../../src/rpc/cached-chain.ts";
import { forkConfig } from "../../src/rpc/fork-config.ts";
import { accounts, folder, genesis, openTestChain, transfer } from "../chain/support.ts";

const dir = folder();
afterEach(() => dir.remove());

const creator = new Uint8Array(20).fill(0xee);
/** SSTORE(1, address(this)), then returns a contract of one byte: STOP. */
const first = fromHex("0x3060015560015ff3");
/** Returns a contract of one byte, which is the size of the first contract's code. */
const second = (other: Uint8Array) => fromHex(`0x73${toHex(other).slice(2)}3b5f5360015ff3`);

it("a genesis can include contracts whose constructors have already run", async () => {
  const addresses = [0n, 1n].map((nonce) => createdAddress(creator, nonce));
  const made = withContracts(genesis, creator, [first, second(addresses[0]!)]);
  const chain = await openChain({ dir: dir.path, genesis: made, isTemporary: true });
  const code = (address: Uint8Array) => toHex(chain.state.code(chain.state.account(address)!.codeHash));
  expect(addresses.map(code)).toEqual(["0x00", "0x01"]);
  const slot = fromHex(`0x${"0".repeat(63)}1`);
  expect(toHex(chain.state.storage(addresses[0]!, slot)!)).toBe(toHex(addresses[0]!));
  expect(chain.state.account(creator)?.nonce).toBe(2n);
  // The chain can continue like any other.
  const node = new ChainNode(chain, { now: () => 2_000_000 });
  node.submit(transfer(accounts[0]!, 0).encoded);
  expect(node.mine({ timestamp: 2_000n }).receipts).toHaveLength(1);
  await chain.close();
});

it("a genesis constructor is refused if it fails or changes an existing account", () => {
  expect(() => withContracts(genesis, creator, [fromHex("0xfe")])).toThrow(/constructor of contract 0 failed/);
  const known = toHex(accounts[0]!.address).slice(2);
  expect(() => withContracts(genesis, accounts[0]!.address, [first])).toThrow(new RegExp(`changes 0x${known}`));
});

it("eth_config derives the fork id from a genesis that is not block 0", async () => {
  const chain = await openTestChain({ genesis: { ...genesis, number: 100 } });
  const forkId = `0x${crc32(chain.genesisHash).toString(16).padStart(8, "0")}`;
  expect(forkConfig(cacheBlocks(chain.reader))).toMatchObject({ current: { activationTime: 0, forkId } });
});

async function openDevelopmentChain() {
  const chain = await openTestChain();
  const node = new DevelopmentNode(new ChainNode(chain), { accounts });
  onTestFinished(() => node.stop());
  return { chain, call: node.service.extension!.call };
}

it.each([
  ["evm_setIntervalMining", 2 ** 31],
  ["anvil_setIntervalMining", 30 * 86_400],
  ["evm_setBlockGasLimit", 1],
])("a development chain refuses %s of %i, and still mines", async (method, value) => {
  const { chain, call } = await openDevelopmentChain();
  await expect(call(method, [value])).rejects.toMatchObject({ code: -32602 });
  await call("evm_mine", []);
  expect(chain.head.number).toBe(1n);
});

it("a development chain's blocks are a second apart if the timestamp interval is 0", async () => {
  const { chain, call } = await openDevelopmentChain();
  await call("anvil_setBlockTimestampInterval", [0]);
  await call("evm_mine", []);
  expect(chain.head.timestamp).toBe(1_001n);
});
