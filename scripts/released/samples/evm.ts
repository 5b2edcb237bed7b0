/** What mezo's and mojave's samples share: a contract with storage and logs, and the blocks that made it. */
import assert from "node:assert/strict";
import { addressOfKey, signTransaction } from "@coracle/evm";
import { poll } from "@coracle/testing";
import { pick, type Rpc } from "../json-rpc.ts";
import { type Content, range } from "../sample.ts";

export interface EvmNotes {
  /** The test key of the account that sends all transactions. */
  readonly key: string;
  readonly contract: string;
  readonly transactions: readonly string[];
  readonly height: number;
}

/** Deploys a contract that adds 1 to its slot 0 at each call, and emits a log. */
const COUNTER = "0x6e60016000540160005560006000a000600052600f6011f3";
const STRANGER = "0x1000000000000000000000000000000000000001";

const bytesOf = (hex: string) => Buffer.from(hex.slice(2), "hex");
const quantity = (number: number) => `0x${number.toString(16)}`;
export const accountOf = (key: string): string => `0x${Buffer.from(addressOfKey(bytesOf(key))).toString("hex")}`;

interface Receipt {
  readonly status: string;
  readonly transactionHash: string;
  readonly contractAddress: string;
  readonly blockNumber: string;
  readonly logs: readonly unknown[];
}

export async function transact(
  rpc: Rpc,
  key: string,
  to: string | undefined,
  value = 0n,
  data = "0x",
): Promise<Receipt> {
  const fee = 2n * BigInt(await rpc<string>("eth_gasPrice")) + 1_000_000_000n;
  const { encoded } = signTransaction(
    {
      type: 2,
      chainId: BigInt(await rpc<string>("eth_chainId")),
      nonce: BigInt(await rpc<string>("eth_getTransactionCount", accountOf(key), "latest")),
      maxFeePerGas: fee,
      maxPriorityFeePerGas: fee,
      gasLimit: 200_000n,
      to: to === undefined ? undefined : bytesOf(to),
      value,
      data: bytesOf(data),
      accessList: [],
    },
    bytesOf(key),
  );
  const hash = await rpc("eth_sendRawTransaction", `0x${Buffer.from(encoded).toString("hex")}`);
  const receipt = await poll(() => rpc<Receipt>("eth_getTransactionReceipt", hash), Boolean);
  assert.equal(receipt.status, "0x1");
  return receipt;
}

export async function fillChain(rpc: Rpc, key: string): Promise<EvmNotes> {
  const deployment = await transact(rpc, key, undefined, 0n, COUNTER);
  const contract = deployment.contractAddress;
  const receipts = [deployment, await transact(rpc, key, contract), await transact(rpc, key, STRANGER, 12_345n)];
  const transactions = receipts.map(({ transactionHash }) => transactionHash);
  return { key, contract, transactions, height: Number(receipts.at(-1)?.blockNumber) };
}

/** Reads blocks, receipts and state, and then calls the contract in a new block. */
export async function readChainAndGoOn(rpc: Rpc, { key, contract, transactions, height }: EvmNotes): Promise<Content> {
  const readBlock = async (number: number) =>
    pick(await rpc("eth_getBlockByNumber", quantity(number), false), "hash", "stateRoot", "timestamp", "transactions");
  const readTransaction = async (hash: string) => {
    const receipt = await rpc<Receipt>("eth_getTransactionReceipt", hash);
    return {
      ...pick(await rpc("eth_getTransactionByHash", hash), "from", "to", "value", "input", "r", "s"),
      ...pick(receipt, "blockHash", "status", "gasUsed"),
      logs: receipt.logs.map((log) => pick(log, "address", "topics", "data")),
    };
  };
  const readCounter = async () => Number(await rpc("eth_getStorageAt", contract, "0x0", "latest"));
  const content = {
    blocks: await Promise.all(range(height).map(readBlock)),
    transactions: await Promise.all(transactions.map(readTransaction)),
    balances: await Promise.all([accountOf(key), STRANGER].map((owner) => rpc("eth_getBalance", owner, "latest"))),
    code: await rpc("eth_getCode", contract, "latest"),
    counter: await readCounter(),
  };
  await transact(rpc, key, contract);
  assert.equal(await readCounter(), content.counter + 1);
  return content;
}
