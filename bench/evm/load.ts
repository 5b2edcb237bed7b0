/** Signed transactions, which are the same for both nodes, and blocks full of them. */
import { mnemonicAccounts, signTransaction, toHex } from "../../packages/evm/dist/index.js";
import { ACCOUNTS, MNEMONIC, type Server } from "./server.ts";

export const senders = mnemonicAccounts(MNEMONIC, ACCOUNTS);
const nonces = senders.map(() => 0n);
const BATCH = 100;

export interface Payload {
  readonly to?: Uint8Array | undefined;
  readonly data?: Uint8Array;
  readonly value?: bigint;
  readonly gasLimit: bigint;
}

/** Signs the next transaction of the sender with this index. Higher indices begin again with the first sender. */
export function sign(
  index: number,
  { to, data = new Uint8Array(), value = 0n, gasLimit }: Payload,
  nextNonces = nonces,
): string {
  const at = index % ACCOUNTS;
  const nonce = nextNonces[at]!++;
  const fees = { maxFeePerGas: 2n * 10n ** 10n, maxPriorityFeePerGas: 10n ** 9n };
  const fields = { type: 2, chainId: 31337n, nonce, to, value, data, gasLimit, ...fees } as const;
  return toHex(signTransaction(fields, senders[at]!.privateKey).encoded);
}

/** Sends the transactions and has them mined. Returns the hash of the last one. */
export async function mine(server: Server, raw: readonly string[], perRequest = BATCH): Promise<string> {
  let last: readonly unknown[] = [];
  for (let at = 0; at < raw.length; at += perRequest) {
    const part = raw.slice(at, at + perRequest);
    last = await server.batch(part.map((one) => ({ method: "eth_sendRawTransaction", params: [one] })));
  }
  await server.call("evm_mine");
  return last.at(-1) as string;
}

interface Receipt {
  readonly status: string;
  readonly gasUsed: string;
  readonly contractAddress: string;
}

/** Throws unless the transaction is in a block and was successful. */
export async function receiptOf(server: Server, hash: string): Promise<Receipt> {
  const receipt = await server.call<Receipt | null>("eth_getTransactionReceipt", hash);
  if (receipt?.status !== "0x1") throw new TypeError(`${server.name}: ${hash} is not in a block, or failed`);
  return receipt;
}
