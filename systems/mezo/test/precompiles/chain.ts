/** A chain with the precompiles but without consensus. When `send` returns, the transaction is in a block. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { jsonRpc } from "@coracle/base/json-rpc";
import {
  addressOfKey,
  backendSource,
  ChainNode,
  fromHex,
  openChain,
  type Receipt,
  serveRpc,
  toHex,
  toQuantity,
} from "@coracle/evm";
import solc from "solc";
import { keyFromSeed } from "../../src/keys/node-keys.ts";
import { bridgeReads } from "../../src/node/bridge-reads.ts";
import { evmGenesis } from "../../src/node/evm-genesis.ts";
import { type AbiTypes, decodeValues, encodeValues, string } from "../../src/precompiles/abi.ts";
import { selectorOf } from "../../src/precompiles/precompile.ts";
import { machine, machineUrl } from "../../src/precompiles/precompiles.ts";
import { ETHER, testGenesis, transactionOf } from "../genesis/fixtures.ts";

export const keys = Array.from({ length: 6 }, (_, index) => new Uint8Array(32).fill(index + 1));
export const accounts = keys.map(addressOfKey);
export const publicKeyOf = (index) => keyFromSeed(new Uint8Array(32).fill(100 + index)).publicKey;

/** The first `count` accounts are validators' operators, and the first one owns the pool. */
export function genesisWith(count) {
  const validators = accounts.slice(0, count).map((operator, index) => [operator, publicKeyOf(index)]);
  return testGenesis(accounts, 100n * ETHER, validators);
}

export class TestChain {
  readonly node: ChainNode;
  readonly #dir: string;
  readonly #rpc;

  private constructor(dir, node, rpc) {
    this.#dir = dir;
    this.node = node;
    this.#rpc = rpc;
  }

  /** `bridge` is that part of the genesis file. */
  static async open(validators = 1, bridge = {}) {
    const dir = mkdtempSync(join(tmpdir(), "mezo-precompiles-"));
    const { app_state, ...rest } = genesisWith(validators);
    const genesis = evmGenesis({ ...rest, app_state: { ...app_state, bridge: { params: {}, ...bridge } } });
    const node = new ChainNode(
      await openChain({ dir, genesis, machine, hasSystemTransactions: true, isTemporary: true }),
    );
    const backend = backendSource(node.service, {
      dir,
      config: genesis.config,
      machine: machineUrl,
      reads: bridgeReads,
    });
    const rpc = await serveRpc({ backend, http: { host: "127.0.0.1", port: 0 } });
    return new TestChain(dir, node, rpc);
  }

  async close() {
    await this.#rpc.stop();
    await this.node.chain.close();
    rmSync(this.#dir, { recursive: true });
  }

  /** The address of JSON-RPC. */
  get url(): string {
    return `http://127.0.0.1:${this.#rpc.http.port}`;
  }

  balance(address): bigint {
    return this.node.chain.state.account(address)?.balance ?? 0n;
  }

  /** Makes a block. `maker` is the account that proposes it. */
  mine(maker = 0) {
    this.node.mine({ coinbase: accounts[maker]! });
  }

  /**
   * Sends a transaction, and puts it into a block of the first validator before it returns. Without `to` it creates a
   * contract.
   */
  send(sender, to, data = new Uint8Array(), value = 0n): Receipt {
    const { chain } = this.node;
    const nonce = chain.state.account(accounts[sender]!)?.nonce ?? 0n;
    const fields = { to, value, data, maxPriorityFeePerGas: 0n, gasLimit: 2_000_000n };
    this.node.submit(transactionOf({ secret: keys[sender] }, nonce, fields).encoded);
    this.mine();
    return chain.reader.receipts(chain.headHash)![0]!;
  }

  /** Calls JSON-RPC once its thread knows the newest block. If the call fails, rejects with the reason. */
  async ask(method, ...params) {
    const { call } = jsonRpc(this.url);
    while (BigInt(await call("eth_blockNumber", [])) < this.node.chain.head.number);
    return call(method, params);
  }

  async call(sender, to, data, value = 0n) {
    const from = toHex(accounts[sender]!);
    const call = { from, to: toHex(to), data: toHex(data), value: toQuantity(value) };
    return fromHex(await this.ask("eth_call", call, "latest"));
  }

  /** Calls a view of a precompile, and returns the decoded result. */
  async view(contract, name, ...values) {
    const output = await this.call(0, contract.address, inputOf(contract, name, ...values));
    return decodeValues(contract.methods[name].outputs as AbiTypes, output);
  }
}

export const callData = (name: string, types: AbiTypes, values: readonly unknown[]) =>
  Uint8Array.from([...selectorOf(name, types), ...encodeValues(types, values as never)]);

/** Encodes a call of a precompile's method. */
export const inputOf = (contract, name: string, ...values) => callData(name, contract.methods[name].inputs, values);

export const textOf = (output) => decodeValues([string], output)[0];

export function compile(file) {
  const content = readFileSync(new URL(file, import.meta.url), "utf8");
  const settings = { evmVersion: "cancun", outputSelection: { "*": { "*": ["evm.bytecode.object"] } } };
  const { errors = [], contracts } = JSON.parse(
    solc.compile(JSON.stringify({ language: "Solidity", sources: { [file]: { content } }, settings })),
  );
  if (errors.length > 0) throw new TypeError(errors[0].formattedMessage);
  return fromHex(`0x${Object.values(contracts[file] as Record<string, never>).at(-1)!["evm"]["bytecode"]["object"]}`);
}
