/**
 * Transactions run on the chain's thread, and views and calls on JSON-RPC's thread. Some go through a compiled Solidity
 * contract.
 */
import { concat, encodeRlp, fromHex, keccak256, sign, toHex, toWord } from "@coracle/evm";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  address,
  bool,
  bytes,
  bytes32,
  decodeValues,
  encodeValues,
  string,
  uint256,
} from "../../src/precompiles/abi.ts";
import { addresses } from "../../src/precompiles/addresses.ts";
import { btc } from "../../src/precompiles/btc.ts";
import { validatorPool } from "../../src/precompiles/validator-pool/pool.ts";
import { ETHER } from "../genesis/fixtures.ts";
import { accounts, callData, compile, inputOf, keys, publicKeyOf, TestChain, textOf } from "./chain.ts";

let chain: TestChain;
/** The address of the first contract that the last account creates. */
const purse = keccak256(encodeRlp([accounts[5]!, 0n])).slice(12);
beforeAll(async () => {
  chain = await TestChain.open(2);
  expect(chain.send(5, undefined, compile("./Purse.sol"))).toMatchObject({ status: 1 });
}, 180_000);
afterAll(() => chain.close());

const [owner, friend, stranger] = accounts as [Uint8Array, Uint8Array, Uint8Array];

describe("the BTC precompile", () => {
  it("is an ERC-20 token over the accounts' native balances", async () => {
    const before = chain.balance(stranger);
    const { status, logs, cumulativeGasUsed } = chain.send(1, btc.address, inputOf(btc, "transfer", stranger, 5n));
    expect(status).toBe(1);
    expect(chain.balance(stranger)).toBe(before + 5n);
    expect(await chain.view(btc, "balanceOf", stranger)).toEqual([before + 5n]);
    const topics = [
      keccak256(Buffer.from("Transfer(address,address,uint256)")),
      ...[friend, stranger].map((who) => concat(new Uint8Array(12), who)),
    ];
    const shownLogs = logs.map((log) => [log.address, ...log.topics, log.data].map(toHex));
    expect(shownLogs).toEqual([[btc.address, ...topics, toWord(5)].map(toHex)]);
    // 21,000 for the transaction, the cost of the call's bytes, and what mezod charges for the method.
    const payload = inputOf(btc, "transfer", stranger, 5n);
    const zeros = payload.filter((byte) => byte === 0).length;
    expect(cumulativeGasUsed).toBe(21_000n + BigInt(zeros * 4 + (payload.length - zeros) * 16) + 2000n + 30n * 64n);
    const shown = await Promise.all(["name", "symbol", "decimals", "totalSupply"].map((name) => chain.view(btc, name)));
    expect(shown.flat()).toEqual(["BTC", "BTC", 18n, 600n * ETHER]);
  });

  it("lets a contract spend its allowance, and no more", async () => {
    const take = (amount) => callData("take", [uint256], [amount]);
    await expect(chain.call(0, purse, take(3n))).rejects.toThrow("insufficient allowance");
    const { logs } = chain.send(0, btc.address, inputOf(btc, "approve", purse, 10n));
    expect(toHex(logs[0]!.topics[0]!)).toBe("0x8c5be1e5ebec7d5bd14f71427d1e84f3dd0314c0f7b2291e5b200ac8c7c3b925");
    expect(chain.send(0, purse, take(4n)).status).toBe(1);
    await expect(chain.call(0, purse, take(7n))).rejects.toThrow("may take 6");
    expect(await chain.view(btc, "allowance", owner, purse)).toEqual([6n]);
    expect(chain.balance(purse)).toBe(4n);
    // If the calling contract fails, the precompile's changes are undone too.
    expect(chain.send(0, purse, callData("takeAndFail", [uint256], [2n]))).toMatchObject({ status: 0, logs: [] });
    expect(await chain.view(btc, "allowance", owner, purse)).toEqual([6n]);
    expect(chain.balance(purse)).toBe(4n);
  });

  it("accepts an EIP-2612 permit, once", async () => {
    const [permitHash] = await chain.view(btc, "PERMIT_TYPEHASH");
    const [domain] = await chain.view(btc, "DOMAIN_SEPARATOR");
    const deadline = 2n ** 256n - 1n;
    const permit = encodeValues(
      [bytes32, address, address, uint256, uint256, uint256],
      [permitHash as Uint8Array, friend, stranger, 7n, 0n, deadline],
    );
    const { r, s, yParity } = sign(
      keccak256(concat(Uint8Array.of(0x19, 1), domain as Uint8Array, keccak256(permit))),
      keys[1]!,
    );
    const input = (amount, until = deadline) =>
      inputOf(btc, "permit", friend, stranger, amount, until, BigInt(yParity + 27), toWord(r), toWord(s));
    await expect(chain.call(2, btc.address, input(8n))).rejects.toThrow("not signed by");
    await expect(chain.call(2, btc.address, input(7n, 1n))).rejects.toThrow("permit expired");
    expect(chain.send(2, btc.address, input(7n)).status).toBe(1);
    expect(await chain.view(btc, "allowance", friend, stranger)).toEqual([7n]);
    expect(await chain.view(btc, "nonces", friend)).toEqual([1n]);
    await expect(chain.call(2, btc.address, input(7n))).rejects.toThrow("or was used");
    expect(chain.send(2, btc.address, inputOf(btc, "transferFrom", friend, stranger, 7n)).status).toBe(1);
  });

  it("reverts invalid calls with a reason that contracts can read", async () => {
    const attempt = async (input, value = 0n, target = btc.address) =>
      textOf(await chain.call(0, purse, callData("reasonOf", [address, bytes], [target, input]), value));
    expect(await attempt(inputOf(btc, "transfer", friend, 5n))).toContain("exceeds balance");
    expect(await attempt(inputOf(btc, "transfer", btc.address, 1n))).toContain("nobody could use BTC");
    expect(await attempt(inputOf(btc, "approve", new Uint8Array(20), 1n))).toContain("address 0");
    expect(await attempt(inputOf(btc, "approve", friend, 1n), 1n)).toContain("approve takes no BTC");
    expect(await attempt(new Uint8Array())).toContain("no such method");
    expect(await attempt(inputOf(btc, "approve", friend, 1n).slice(0, 30))).toContain("arguments end");
    expect(await attempt(inputOf(btc, "decimals"))).toBe("");
    // A plain payment to a precompile is refused, because its coins would be lost.
    expect(chain.send(0, btc.address, undefined, 1n).status).toBe(0);
  });

  it("changes nothing in a static call, nor in a delegated one", async () => {
    const results = await Promise.all(
      ["steal", "peek"].map((name) => chain.call(0, purse, callData(name, [uint256], [1n]))),
    );
    const reasons = results.map((output) => {
      const [isDone, result] = decodeValues([bool, bytes], output);
      return [isDone, textOf(result.slice(4))];
    });
    const refusal = "transfer changes the state, which a static or delegated call may not";
    expect(reasons).toEqual([
      [false, refusal],
      [false, refusal],
    ]);
  });
});

it("every precompile address of mezod has code, and calls of unimplemented ones revert", async () => {
  const codes = await Promise.all(Object.values(addresses).map((place) => chain.ask("eth_getCode", place, "latest")));
  expect(new Set(codes)).toEqual(new Set(["0xfe"]));
  for (const place of [addresses.mezo, addresses.upgrade, addresses.priceOracle])
    await expect(chain.call(0, fromHex(place), inputOf(btc, "decimals"))).rejects.toThrow("This chain does not have");
});

it("a contract reads the validator pool, and applies to it", async () => {
  expect(textOf(await chain.call(0, purse, callData("monikers", [], [])))).toMatch(/^(v0 v1|v1 v0) bridge$/);
  const input = callData("applyWith", [bytes32, string], [publicKeyOf(5), "purse"]);
  const { status, logs } = chain.send(3, purse, input);
  expect(status).toBe(1);
  const description = {
    moniker: "purse",
    identity: "",
    website: "https://example.org",
    securityContact: "",
    details: "a contract",
  };
  expect(await chain.view(validatorPool, "application", purse)).toEqual([publicKeyOf(5), description]);
  expect(logs[0]?.topics.map(toHex).slice(1)).toEqual([concat(new Uint8Array(12), purse), publicKeyOf(5)].map(toHex));
});
