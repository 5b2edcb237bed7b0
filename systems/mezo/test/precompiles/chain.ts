/** A chain with the precompiles but without consensus. When `send` returns, the transaction is in a block. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  addressOfKey,
  backendSource,
  ChainNode,
  fromHex,
  openChain,
  type Receipt,
  serveRpc,
  signTransaction,
  toHex,
} from "@coracle/evm";
import solc from "solc";
import { withAccount, withValidators } from "../../src/genesis/change.ts";
import { defaultGenesis } from "../../src/genesis/default.ts";
import { consensusKeyBech32, operatorBech32 } from "../../src/keys/bech32.ts";
import { keyFromSeed } from "../../src/keys/node-keys.ts";
import { bridgeReads } from "../../src/node/bridge-reads.ts";
import { evmGenesis } from "../../src/node/evm-genesis.ts";
import { type AbiTypes, decodeValues, encodeValues, string } from "../../src/precompiles/abi.ts";
import { selectorOf } from "../../src/precompiles/precompile.ts";
import { machine, machineUrl } from "../../src/precompiles/precompiles.ts";

export const ETHER = 10n ** 18n;
export const keys = Array.from({ length: 6 }, (_, index) => new Uint8Array(32).fill(index + 1));
export const accounts = keys.map(addressOfKey);
export const publicKeyOf = (index) => keyFromSeed(new Uint8Array(32).fill(100 + index)).publicKey;

/** The first `count` accounts are validators' operators, and the first one owns the pool. */
export function genesisWith(count) {
  const funded = accounts.reduce(
    (genesis, account) => withAccount(genesis, account, { denom: "abtc", amount: String(100n * ETHER) }),
    defaultGenesis("mezo_31611-1", new Date(0)) as never,
  );
  return withValidators(
    funded,
    accounts.slice(0, count).map((operator, index) => ({
      operator_bech32: operatorBech32(operator),
      cons_pub_key_bech32: consensusKeyBech32(publicKeyOf(index)),
      description: { moniker: `v${index}`, identity: "", website: "", security_contact: "", details: "" },
    })),
  );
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
    const fees = { maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 0n, gasLimit: 2_000_000n };
    const fields = { type: 2, chainId: 31_611n, nonce, to, value, data, accessList: [], ...fees } as const;
    this.node.submit(signTransaction(fields, keys[sender]!).encoded);
    this.mine();
    return chain.reader.receipts(chain.headHash)![0]!;
  }

  /** Calls JSON-RPC once its thread knows the newest block. If the call fails, rejects with the reason. */
  async ask(method, ...params) {
    while (BigInt(await this.#post("eth_blockNumber")) < this.node.chain.head.number);
    return this.#post(method, ...params);
  }

  async #post(method, ...params) {
    const response = await fetch(this.url, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ jsonrpc: "2.0", id: 1, method, params }),
    });
    const { result, error } = await response.json();
    if (error) throw new TypeError(error.message);
    return result;
  }

  async call(sender, to, data, value = 0n) {
    const from = toHex(accounts[sender]!);
    const call = { from, to: toHex(to), data: toHex(data), value: `0x${value.toString(16)}` };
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
