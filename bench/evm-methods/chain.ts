/** The data of a suite on one node: a token, and blocks of its transfers. */
import { fromHex, toHex, toQuantity } from "../../packages/evm/dist/index.js";
import { callData, creation } from "../evm/contract.ts";
import { mine, receiptOf, senders, sign } from "../evm/load.ts";
import type { Server } from "../evm/server.ts";

export const list = <T>(length: number, item: (index: number) => T): T[] => Array.from({ length }, (_, i) => item(i));
export const word = (value: number | bigint): string => `0x${value.toString(16).padStart(64, "0")}`;
export const stranger = (index: number): string => `0x${(0xace00000 + index).toString(16).padStart(40, "0")}`;
export const transferTo = (index: number) => callData("transfer(address,uint256)", BigInt(stranger(index)), 1n);
export const SENDER = toHex(senders[0]!.address);
/** Only the node signs for this account, so its nonce need not be known here. */
export const OWNER = toHex(senders.at(-1)!.address);

const CREATION = creation(senders.map(({ address }) => address));

export interface MinedBlock {
  readonly number: string;
  readonly hash: string;
  readonly transactions: readonly string[];
}

export class Chain {
  readonly server: Server;
  token = "";
  readonly #blocks: MinedBlock[] = [];
  #nonces = senders.map(() => 0n);
  #transfers = 0;

  private constructor(server: Server) {
    this.server = server;
  }

  static async reset(server: Server): Promise<Chain> {
    const chain = new Chain(server);
    await server.call("anvil_dropAllTransactions");
    await server.call("anvil_reset");
    await server.call("evm_setAutomine", false);
    const raw = sign(0, { data: CREATION, gasLimit: 5_000_000n }, chain.#nonces);
    chain.token = (await receiptOf(server, await mine(server, [raw]))).contractAddress;
    return chain;
  }

  /** Successive calls get different blocks, as when a client walks the chain. */
  block(call: number): MinedBlock {
    return this.#blocks[call % this.#blocks.length]!;
  }

  /** Each has a new receiver, so the state grows with the chain. */
  signTransfer(): string {
    const index = this.#transfers++;
    const payload = { to: fromHex(this.token), data: transferTo(index), gasLimit: 60_000n };
    return sign(index % (senders.length - 1), payload, this.#nonces);
  }

  async send(transfers: number): Promise<void> {
    for (let left = transfers; left > 0; left -= 100)
      await this.server.batch(
        list(Math.min(left, 100), () => ({ method: "eth_sendRawTransaction", params: [this.signTransfer()] })),
      );
  }

  async mine(blocks: number, transfers: number): Promise<void> {
    for (let count = 0; count < blocks; count++) {
      await this.send(transfers);
      await this.server.call("evm_mine");
      const block = await this.server.call<MinedBlock>("eth_getBlockByNumber", "latest", false);
      if (block.transactions.length < transfers)
        throw new RangeError(`${this.server.name} left transfers out of block ${block.number}.`);
      this.#blocks.push(block);
    }
  }

  /** Replaces the pool's transactions. */
  async refill(transfers: number): Promise<void> {
    await this.server.call("anvil_dropAllTransactions");
    const asked = senders.map(({ address }) => ({
      method: "eth_getTransactionCount",
      params: [toHex(address), "latest"],
    }));
    this.#nonces = (await this.server.batch(asked)).map((nonce) => BigInt(nonce as string));
    await this.send(transfers);
  }

  /** A transfer, as the parameter of a call. */
  get transfer() {
    return { from: OWNER, to: this.token, data: toHex(transferTo(0)) };
  }

  get transferWithGas() {
    return { ...this.transfer, gas: toQuantity(60_000) };
  }
}
