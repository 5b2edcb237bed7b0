/**
 * Reads the bridge's payouts and sends its transactions over Ethereum's JSON-RPC.
 *
 * Reads and batches run as the constructors of helper contracts (contracts/BridgeReader.sol and PayoutBatch.sol): a
 * call or transaction without `to` carries the helper's bytecode and arguments. So one request reads or pays many
 * withdrawals, and no helper has to be deployed first.
 */

import { type Address, concat, fromHex, signTransaction, toHex, toQuantity } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import type { Account } from "../keys/account.ts";
import { address, array, bool, bytes, decodeValues, encodeValues, uint256 } from "../precompiles/abi.ts";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { bitcoinBridge, entryOf, fingerprintOf } from "./attestation.ts";
import { inputOf } from "./contract-client.ts";
import { PayoutBatch } from "./contracts.ts";
import type { EthereumNode } from "./ethereum-node.ts";
import { LogRanges } from "./log-ranges.ts";
import { ASSETS_UNLOCK_CONFIRMED, quantityOf } from "./logs.ts";
import { NETWORKS } from "./networks.ts";
import type { Block, FeeAccount, PayoutChain, PayoutJob, Signed, TransactionTerms } from "./payout-chain.ts";
import { payoutsQuery } from "./payout-state.ts";
import { PrunedStates } from "./pruned-states.ts";

export interface PayoutRpcOptions {
  readonly node: EthereumNode;
  readonly bridge: string;
  /** The account that pays Ethereum's fees. Default: an account of the node, which development nodes have. */
  readonly account?: Account | undefined;
  /** The number of blocks whose logs are requested at once, if the node refuses more. Default: 1000. */
  readonly batchSize?: number;
  readonly signal: AbortSignal;
}

function integerOf(value: unknown): bigint {
  if (typeof value === "string" && /^0x[0-9a-f]{1,64}$/i.test(value)) return BigInt(value);
  throw new MezoError("invalid", "The Ethereum node did not answer with a number.");
}

interface Log {
  readonly topics: readonly string[];
  readonly data: string;
}

/** Some providers silently truncate a long answer. One with this many logs may be truncated. */
const TRUNCATION_THRESHOLD = 1_000;

export class PayoutRpc implements PayoutChain {
  readonly #options: PayoutRpcOptions;
  readonly #contract: ReturnType<typeof bitcoinBridge>;
  readonly #logRanges: LogRanges;
  readonly #states: PrunedStates;
  /** Both are known after the first `readContractState`. */
  #chainId = 0n;
  #token: Address = new Uint8Array(20);
  #feeAddress: string | undefined;
  /** The nonce of the last transaction that was sent from an account of the node. */
  #lastNonce = -1;

  constructor(options: PayoutRpcOptions) {
    const { node, bridge, batchSize = 1000 } = options;
    this.#options = options;
    this.#states = new PrunedStates(node);
    this.#contract = bitcoinBridge(bridge);
    this.#logRanges = new LogRanges(node, { address: bridge, topics: [ASSETS_UNLOCK_CONFIRMED] }, batchSize);
    this.#feeAddress = options.account && toHex(options.account.address);
  }

  async block(tag: "latest" | "finalized"): Promise<Block | undefined> {
    const block = (await this.#request("eth_getBlockByNumber", tag, false)) as Readonly<Record<string, unknown>> | null;
    return block ? { number: quantityOf(block.number), baseFee: integerOf(block.baseFeePerGas) } : undefined;
  }

  async readContractState(block: number, sequenceNumbers: readonly bigint[], candidateSigners: readonly string[]) {
    const { node, bridge, signal } = this.#options;
    const query = payoutsQuery((...call) => node.request(...call, signal), bridge, sequenceNumbers, candidateSigners);
    // The first read is of the newest block, and tells the token.
    const state = await (this.#chainId === 0n
      ? query.read(toQuantity(block))
      : this.#states.read({ bridge, token: toHex(this.#token) }, block, query, signal));
    if (state) [this.#chainId, this.#token] = [state.payoutContract.chainId, state.payoutContract.token];
    return state;
  }

  async logs(lowestBlock: number, to: number): ReturnType<PayoutChain["logs"]> {
    const { from, answer } = await this.#logRanges.readBackwards(lowestBlock, to, this.#options.signal);
    if (!Array.isArray(answer)) throw new MezoError("invalid", "The Ethereum node did not answer with logs.");
    if (answer.length >= TRUNCATION_THRESHOLD && from < to) {
      this.#logRanges.shrink(to + 1 - from);
      return this.logs(lowestBlock, to);
    }
    const payouts = answer.map(({ topics: [, sequence, recipientHash = ""], data }: Log) => {
      const amount = integerOf(data.slice(0, 66));
      return [integerOf(sequence), fingerprintOf(fromHex(recipientHash, 32), amount)] as const;
    });
    return { from, payouts: new Map(payouts) };
  }

  async dryRun(block: number, payouts: readonly Signed<Withdrawal>[]): Promise<readonly boolean[]> {
    return decodeValues(
      [array(bool)] as const,
      await this.#runConstructor(this.#batchInitCode(payouts, true), block),
    )[0];
  }

  async account(block: number): Promise<FeeAccount | undefined> {
    this.#feeAddress ??= await this.#nodeAccount();
    if (this.#feeAddress === undefined) return undefined;
    const [count, balance] = await Promise.all([
      this.#request("eth_getTransactionCount", this.#feeAddress, toQuantity(block)),
      this.#request("eth_getBalance", this.#feeAddress, toQuantity(block)),
    ]);
    return {
      address: this.#feeAddress,
      nonce: Math.max(quantityOf(count), this.#lastNonce),
      balance: integerOf(balance),
    };
  }

  async suggestedPriorityFee(): Promise<bigint> {
    return integerOf(await this.#request("eth_maxPriorityFeePerGas"));
  }

  async estimateGas(job: PayoutJob): Promise<bigint> {
    // Not on the pending state: that has the transaction which this one is to replace.
    const estimate = await this.#request(
      "eth_estimateGas",
      { from: this.#feeAddress, ...this.#transactionFor(job) },
      "latest",
    );
    return (integerOf(estimate) * 12n) / 10n; // With a margin of 20 %.
  }

  async send(job: PayoutJob, terms: TransactionTerms) {
    const { account } = this.#options;
    if (!account) return this.#sendByNode(job, terms);
    const { to, data } = this.#transactionFor(job);
    const fields = {
      type: 2,
      chainId: this.#chainId,
      nonce: BigInt(terms.nonce),
      to: to === undefined ? undefined : fromHex(to),
      value: 0n,
      data: fromHex(data),
      gasLimit: terms.gas,
      maxPriorityFeePerGas: terms.tip,
      maxFeePerGas: terms.maxFee,
      accessList: [],
    } as const;
    const { encoded, hash } = signTransaction(fields, account.privateKey);
    await this.#request("eth_sendRawTransaction", toHex(encoded));
    return { nonce: terms.nonce, hash: toHex(hash) };
  }

  /** Others use the node's account too, and their transactions must not be replaced. So the node chooses new nonces. */
  async #sendByNode(job: PayoutJob, { nonce, gas, maxFee, tip }: TransactionTerms) {
    const fees = { gas: toQuantity(gas), maxFeePerGas: toQuantity(maxFee), maxPriorityFeePerGas: toQuantity(tip) };
    const replacedNonce = nonce === this.#lastNonce && { nonce: toQuantity(nonce) };
    const hash = await this.#request("eth_sendTransaction", {
      from: this.#feeAddress,
      ...this.#transactionFor(job),
      ...fees,
      ...replacedNonce,
    });
    const sent = (await this.#request("eth_getTransactionByHash", hash)) as { readonly nonce?: unknown } | null;
    this.#lastNonce = quantityOf(sent?.nonce);
    return { nonce: this.#lastNonce, hash: String(hash) };
  }

  /** An account of a development node. On known public networks, the node is not asked. */
  async #nodeAccount(): Promise<string | undefined> {
    if (Object.values(NETWORKS).some(({ chainId }) => chainId === Number(this.#chainId))) return undefined;
    // Providers without accounts return none, or refuse the method.
    const accounts = await this.#request("eth_accounts").catch(() => []);
    return Array.isArray(accounts) && typeof accounts[0] === "string" ? accounts[0] : undefined;
  }

  #transactionFor(job: PayoutJob): { readonly to?: string; readonly data: string } {
    const to = this.#options.bridge;
    if ("handover" in job) {
      const { accounts, asOf, signatures } = job.handover;
      const values = [accounts.map((account) => fromHex(account)), asOf, concat(...signatures)];
      return { to, data: inputOf(this.#contract, "handOver", values) };
    }
    const [first, second] = job.payouts;
    return first && !second
      ? { to, data: this.#payoutCalldata(first) }
      : { data: this.#batchInitCode(job.payouts, false) };
  }

  #payoutCalldata(payout: Signed<Withdrawal>): string {
    const values = [entryOf(payout, this.#token), concat(...payout.signatures)];
    return inputOf(this.#contract, "attestBridgeOutWithSignatures", values);
  }

  #batchInitCode(payouts: readonly Signed<Withdrawal>[], isDryRun: boolean): string {
    const sequenceNumbers = payouts.map(({ sequence }) => sequence);
    const calls = payouts.map((payout) => fromHex(this.#payoutCalldata(payout)));
    const types = [address, array(uint256), array(bytes), bool] as const;
    return (
      PayoutBatch.bytecode +
      toHex(encodeValues(types, [this.#contract.address, sequenceNumbers, calls, isDryRun])).slice(2)
    );
  }

  /** Runs a constructor without deploying anything, and returns its answer. */
  async #runConstructor(data: string, block: number): Promise<Uint8Array> {
    return fromHex(String(await this.#request("eth_call", { data }, toQuantity(block))));
  }

  #request(method: string, ...params: readonly unknown[]): Promise<unknown> {
    return this.#options.node.request(method, params, this.#options.signal);
  }
}
