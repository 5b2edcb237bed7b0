/** Signs transfers before the measurement, and measures how long the chain needs for them. */

import { setTimeout as sleep } from "node:timers/promises";
import { type DevelopmentAccount, signTransaction, toHex } from "../../packages/evm/dist/index.js";
import { timed } from "../harness/measure.ts";
import { cpuSeconds } from "../harness/processes.ts";
import { ask, askAll } from "./ethereum.js";

const BATCH = 50;
/** How many transfers of one account may wait for a block, by default. */
export const WINDOW = 250;
const GWEI = 10n ** 9n;

export interface SignedTransfer {
  readonly raw: string;
  readonly hash: string;
}

export function signTransfer(
  { address, privateKey }: DevelopmentAccount,
  nonce: number,
  chainId: bigint,
  payment = { to: address, value: 1n },
): SignedTransfer {
  const fields = { type: 2, chainId, nonce: BigInt(nonce), ...payment } as const;
  const fees = { gasLimit: 21_000n, maxFeePerGas: 100n * GWEI, maxPriorityFeePerGas: GWEI };
  const { encoded, hash } = signTransaction({ ...fields, ...fees, data: new Uint8Array() }, privateKey);
  return { raw: toHex(encoded), hash: toHex(hash) };
}

/** Transfers of each payer, at least `count` in all. */
export const signTransfers = (payers: readonly DevelopmentAccount[], count: number, chainId: bigint) =>
  payers.map((payer) =>
    Array.from({ length: Math.ceil(count / payers.length) }, (_, nonce) => signTransfer(payer, nonce, chainId)),
  );

/**
 * Sends each account's transfers in order, and those of all accounts at the same time. The accounts are distributed
 * over the nodes. Resolves when all transfers are in blocks, with their rate and the processes' CPU time for each.
 */
export async function sendAll(
  urls: readonly string[],
  pids: readonly number[],
  transfers: SignedTransfer[][],
  window = WINDOW,
) {
  const send = () =>
    Promise.all(transfers.map((own, index) => sendOwn(urls[index % urls.length] as string, own, window)));
  const timing = await timed(send, () => cpuSeconds(pids));
  const count = transfers.flat().length;
  return { perSecond: count / timing.seconds, micros: (timing.cpuSeconds * 1e6) / count };
}

/** How much of one core the processes use within the next seconds, in per cent. */
export async function idlePercent(pids: readonly number[], seconds: number): Promise<number> {
  const before = cpuSeconds(pids);
  await sleep(seconds * 1000);
  return (100 * (cpuSeconds(pids) - before)) / seconds;
}

async function sendOwn(url: string, transfers: readonly SignedTransfer[], window: number): Promise<void> {
  for (let at = 0; at < transfers.length; at += BATCH) {
    const waited = transfers[at - window];
    if (waited) await isMined(url, waited, 100);
    const raws = transfers.slice(at, at + BATCH).map(({ raw }) => raw);
    await askAll(url, "eth_sendRawTransaction", raws);
  }
  await isMined(url, transfers.at(-1) as SignedTransfer, 100);
}

/** Milliseconds from sending a transfer until its receipt is available, which means that it is final. */
export async function timeToFinal(url: string, transfer: SignedTransfer): Promise<number> {
  const begun = performance.now();
  await ask(url, "eth_sendRawTransaction", transfer.raw);
  await isMined(url, transfer, 10);
  return performance.now() - begun;
}

async function isMined(url: string, { hash }: SignedTransfer, everyMs: number): Promise<void> {
  while ((await ask(url, "eth_getTransactionReceipt", hash)) === null) await sleep(everyMs);
}
