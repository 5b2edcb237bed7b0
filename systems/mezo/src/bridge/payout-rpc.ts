/** Reads the bridge's payouts and sends its transactions over Ethereum's JSON-RPC. */
import { type Address, concat, fromHex, signTransaction, toHex, toQuantity } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import type { Account } from "../keys/account.ts";
import { address, array, bool, bytes, decodeValues, encodeValues, uint256 } from "../precompiles/abi.ts";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { bitcoinBridge, entryOf, fingerprintOf } from "./attestation.ts";
import { inputOf } from "./contract-client.ts";
import { BridgeReader, PayoutBatch } from "./contracts.ts";
import type { EthereumNode } from "./ethereum-node.ts";
import { LogRanges } from "./log-ranges.ts";
import { ASSETS_UNLOCK_CONFIRMED, quantityOf } from "./logs.ts";
import { NETWORKS } from "./networks.ts";
import type {
  Block,
  ContractState,
  FeeAccount,
  PayoutChain,
  PayoutJob,
  Signed,
  TransactionTerms,
} from "./payout-chain.ts";

export interface PayoutRpcOptions {
  readonly node: EthereumNode;
  readonly bridge: string;
  /** The account that pays Ethereum's fees. Default: an account of the node, which development nodes have. */
  readonly account?: Account | undefined;
  /** The number of blocks whose logs are requested at once, if the node refuses more. Default: 1000. */
  readonly batchSize?: number;
  readonly signal: AbortSignal;
}

/** What contracts/BridgeReader.sol returns. */
const STATE = [uint256, address, uint256, uint256, uint256, uint256, array(address), array(uint256)] as const;

function integerOf(value: unknown): bigint {
  if (typeof value === "string" && /^0x[0-9a-f]{1,64}$/i.test(value)) return BigInt(value);
  throw new MezoError("invalid", "The Ethereum node did not answer with a number.");
}

interface Log {
  readonly topics: readonly string[];
  readonly data: string;
}

/** Some providers silently truncate a long answer. One with this many logs may be truncated. */
const MIN_CUT_LOGS = 1_000;

export class PayoutRpc implements PayoutChain {
  readonly #options: PayoutRpcOptions;
  readonly #contract: ReturnType<typeof bitcoinBridge>;
  readonly #logs: LogRanges;
  /** Both are known after the first `read`. */
  #chainId = 0n;
  #token: Address = new Uint8Array(20);
  #from: string | undefined;
  /** The nonce of the last transaction that was sent from an account of the node. */
  #lastNonce = -1;

  constructor(options: PayoutRpcOptions) {
    const { node, bridge, batchSize = 1000 } = options;
    this.#options = options;
    this.#contract = bitcoinBridge(bridge);
    this.#logs = new LogRanges(node, { address: bridge, topics: [ASSETS_UNLOCK_CONFIRMED] }, batchSize);
    this.#from = options.account && toHex(options.account.address);
  }

  async block(tag: "latest" | "finalized"): Promise<Block | undefined> {
    const block = (await this.#request("eth_getBlockByNumber", tag, false)) as Readonly<Record<string, unknown>> | null;
    return block ? { number: quantityOf(block.number), baseFee: integerOf(block.baseFeePerGas) } : undefined;
  }

  async read(block: number, numbers: readonly bigint[], accounts: readonly string[]) {
    const bridge = this.#contract.address;
    const candidates = accounts.map((account) => fromHex(account));
    const values = encodeValues([address, array(uint256), array(address)], [bridge, numbers, candidates]);
    const answer = await this.#call(BridgeReader.bytecode + toHex(values).slice(2), block);
    if (answer.length === 0) return undefined;
    const [chainId, token, mezoChainId, held, threshold, asOf, found, payouts] = decodeValues(STATE, answer);
    [this.#chainId, this.#token] = [chainId, token];
    const signers = found.filter((account) => account.some(Boolean)).map((account) => toHex(account));
    return {
      payoutContract: { chainId, token, bridge, mezoChainId: mezoChainId || undefined },
      held,
      signers: { accounts: signers.sort(), threshold: Number(threshold), asOf },
      payouts,
    } satisfies ContractState;
  }

  async logs(floor: number, to: number): ReturnType<PayoutChain["logs"]> {
    const { from, answer } = await this.#logs.back(floor, to, this.#options.signal);
    if (!Array.isArray(answer)) throw new MezoError("invalid", "The Ethereum node did not answer with logs.");
    if (answer.length >= MIN_CUT_LOGS && from < to) {
      this.#logs.shrink(to + 1 - from);
      return this.logs(floor, to);
    }
    const payouts = answer.map(({ topics: [, number, recipientHash = ""], data }: Log) => {
      const amount = integerOf(data.slice(0, 66));
      return [integerOf(number), fingerprintOf(fromHex(recipientHash, 32), amount)] as const;
    });
    return { from, payouts: new Map(payouts) };
  }

  async dryRun(block: number, payouts: readonly Signed<Withdrawal>[]): Promise<readonly boolean[]> {
    return decodeValues([array(bool)] as const, await this.#call(this.#batch(payouts, true), block))[0];
  }

  async account(block: number): Promise<FeeAccount | undefined> {
    this.#from ??= await this.#nodeAccount();
    if (this.#from === undefined) return undefined;
    const [count, balance] = await Promise.all([
      this.#request("eth_getTransactionCount", this.#from, toQuantity(block)),
      this.#request("eth_getBalance", this.#from, toQuantity(block)),
    ]);
    return { address: this.#from, nonce: Math.max(quantityOf(count), this.#lastNonce), balance: integerOf(balance) };
  }

  async tip(): Promise<bigint> {
    return integerOf(await this.#request("eth_maxPriorityFeePerGas"));
  }

  async gas(job: PayoutJob): Promise<bigint> {
    // Not on the pending state: that has the transaction which this one is to replace.
    const estimate = await this.#request("eth_estimateGas", { from: this.#from, ...this.#callOf(job) }, "latest");
    return (integerOf(estimate) * 12n) / 10n;
  }

  async send(job: PayoutJob, terms: TransactionTerms) {
    const { account } = this.#options;
    if (!account) return this.#sendByNode(job, terms);
    const { to, data } = this.#callOf(job);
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
    const own = nonce === this.#lastNonce && { nonce: toQuantity(nonce) };
    const hash = await this.#request("eth_sendTransaction", {
      from: this.#from,
      ...this.#callOf(job),
      ...fees,
      ...own,
    });
    const sent = (await this.#request("eth_getTransactionByHash", hash)) as { readonly nonce?: unknown } | null;
    this.#lastNonce = quantityOf(sent?.nonce);
    return { nonce: this.#lastNonce, hash: String(hash) };
  }

  async #nodeAccount(): Promise<string | undefined> {
    if (Object.values(NETWORKS).some(({ chainId }) => chainId === Number(this.#chainId))) return undefined;
    // Providers without accounts return none, or refuse the method.
    const accounts = await this.#request("eth_accounts").catch(() => []);
    return Array.isArray(accounts) && typeof accounts[0] === "string" ? accounts[0] : undefined;
  }

  #callOf(job: PayoutJob): { readonly to?: string; readonly data: string } {
    const to = this.#options.bridge;
    if ("handover" in job) {
      const { accounts, asOf, signatures } = job.handover;
      const values = [accounts.map((account) => fromHex(account)), asOf, concat(...signatures)];
      return { to, data: inputOf(this.#contract, "handOver", values) };
    }
    const [first, second] = job.payouts;
    return first && !second ? { to, data: this.#payout(first) } : { data: this.#batch(job.payouts, false) };
  }

  #payout(payout: Signed<Withdrawal>): string {
    const values = [entryOf(payout, this.#token), concat(...payout.signatures)];
    return inputOf(this.#contract, "attestBridgeOutWithSignatures", values);
  }

  #batch(payouts: readonly Signed<Withdrawal>[], isDryRun: boolean): string {
    const numbers = payouts.map(({ sequence }) => sequence);
    const calls = payouts.map((payout) => fromHex(this.#payout(payout)));
    const types = [address, array(uint256), array(bytes), bool] as const;
    return (
      PayoutBatch.bytecode + toHex(encodeValues(types, [this.#contract.address, numbers, calls, isDryRun])).slice(2)
    );
  }

  /** Runs a constructor without deploying anything, and returns its answer. */
  async #call(data: string, block: number): Promise<Uint8Array> {
    return fromHex(String(await this.#request("eth_call", { data }, toQuantity(block))));
  }

  #request(method: string, ...params: readonly unknown[]): Promise<unknown> {
    return this.#options.node.request(method, params, this.#options.signal);
  }
}
