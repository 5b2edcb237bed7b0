/** Calls precompiles and contracts over a node's JSON-RPC, and sends transactions to them. */

import { setTimeout as delay } from "node:timers/promises";
import { type Address, concat, fromHex, signTransaction, toHex } from "@coracle/evm";
import { createSerialQueue } from "@coracle/pod";
import { MezoError, messageOf } from "../errors.ts";
import type { Account } from "../keys/account.ts";
import { decodeValues, encodeValues, type ValuesOf } from "../precompiles/abi.ts";
import { type Interface, type Precompile, selectorOf } from "../precompiles/precompile.ts";
import type { EthereumNode } from "./ethereum-node.ts";
import { quantityOf } from "./logs.ts";
import type { BlockName } from "./pruned-states.ts";

const POLL_MS = 200;
const TIMEOUT_MS = 60_000;

type Contract<M extends Interface> = Pick<Precompile<M>, "address" | "methods">;

export class ContractClient {
  readonly #node: EthereumNode;
  readonly #block: BlockName;
  readonly #signal = new AbortController().signal;
  /** Two transactions that are made at the same time would get the same nonce. */
  readonly #serially = createSerialQueue();

  /** `block` selects the state that `view` reads, such as `finalized`. */
  constructor(node: EthereumNode, block: BlockName = "latest") {
    this.#node = node;
    this.#block = block;
  }

  /** Calls a method without a transaction. Rejects with MezoError `invalid` and the reason if it reverts. */
  async view<M extends Interface, N extends string & keyof M>(
    contract: Contract<M>,
    name: N,
    ...values: ValuesOf<M[N]["inputs"]>
  ): Promise<ValuesOf<M[N]["outputs"]>> {
    const output = await this.#request(
      "eth_call",
      { to: toHex(contract.address), data: inputOf(contract, name, values) },
      this.#block,
    );
    return decodeValues<M[N]["outputs"]>((contract.methods[name] as M[N]).outputs, fromHex(String(output)));
  }

  /**
   * Sends a transaction. Resolves with its hash once it is in a block. If the precompile would refuse the call, rejects
   * without sending anything.
   */
  async send<M extends Interface, N extends string & keyof M>(
    account: Account,
    contract: Contract<M>,
    name: N,
    ...values: ValuesOf<M[N]["inputs"]>
  ): Promise<string> {
    const data = inputOf(contract, name, values);
    const hash = await this.#serially(() => this.#submit(account, contract.address, data));
    await this.#waitForInclusion(hash);
    return hash;
  }

  /** Resolves with the transaction's hash once the node has it. */
  async #submit({ address, privateKey }: Account, to: Address, data: string): Promise<string> {
    const from = toHex(address);
    const gas = await this.#quantity("eth_estimateGas", { from, to: toHex(to), data });
    const tip = await this.#quantity("eth_maxPriorityFeePerGas");
    const fields = {
      type: 2,
      chainId: await this.#quantity("eth_chainId"),
      nonce: await this.#quantity("eth_getTransactionCount", from, "pending"),
      to,
      value: 0n,
      data: fromHex(data),
      gasLimit: (gas * 12n) / 10n, // With a margin of 20 %.
      maxPriorityFeePerGas: tip,
      // Allow twice the current price, because it may rise before the transaction is in a block.
      maxFeePerGas: 2n * (await this.#quantity("eth_gasPrice")) + tip,
      accessList: [],
    } as const;
    return String(await this.#request("eth_sendRawTransaction", toHex(signTransaction(fields, privateKey).encoded)));
  }

  async #waitForInclusion(hash: string): Promise<void> {
    for (const end = performance.now() + TIMEOUT_MS; performance.now() < end; await delay(POLL_MS)) {
      const receipt = (await this.#request("eth_getTransactionReceipt", hash)) as { readonly status: string } | null;
      if (receipt?.status === "0x1") return;
      if (receipt)
        throw new MezoError("invalid", `The transaction ${hash} failed: something has changed since it was sent.`);
    }
    throw new MezoError(
      "unreachable",
      `The transaction ${hash} was sent and is in no block yet. Does the chain go on?`,
    );
  }

  async #quantity(method: string, ...params: readonly unknown[]): Promise<bigint> {
    return BigInt(quantityOf(await this.#request(method, ...params)));
  }

  async #request(method: string, ...params: readonly unknown[]): Promise<unknown> {
    try {
      return await this.#node.request(method, params, this.#signal);
    } catch (error) {
      const [, reason] = /execution reverted: (.*)/s.exec(messageOf(error)) ?? [];
      throw reason === undefined ? error : new MezoError("invalid", `Refused: ${reason}`, { cause: error });
    }
  }
}

/** Returns the calldata, in hex. */
export function inputOf<M extends Interface>(
  { methods }: Pick<Contract<M>, "methods">,
  name: string & keyof M,
  values: readonly unknown[],
): string {
  const { inputs } = methods[name] as Interface[string];
  return toHex(concat(selectorOf(name, inputs), encodeValues(inputs, values)));
}
