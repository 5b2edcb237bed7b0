/** What a sidecar sees of the model of Ethereum: JSON-RPC for deposits, and a `PayoutChain` for withdrawals. */
import { toQuantity } from "@coracle/evm";
import type { Random } from "@coracle/sim";
import { bitcoinBridge } from "../../../src/bridge/attestation.ts";
import { inputOf } from "../../../src/bridge/contract-client.ts";
import type { EthereumNode } from "../../../src/bridge/ethereum-node.ts";
import { LogRanges } from "../../../src/bridge/log-ranges.ts";
import { ASSETS_LOCKED, TRANSFER } from "../../../src/bridge/logs.ts";
import {
  PAID_TO_SOMEBODY,
  type PayoutChain,
  type PayoutJob,
  type TransactionTerms,
  UNPAID,
} from "../../../src/bridge/payout-chain.ts";
import { MezoError } from "../../../src/errors.ts";
import { BRIDGE, ETHEREUM_ID, type Ethereum, FINALITY, type State, TOKEN } from "./ethereum.ts";

/** How the provider behaves at the moment. */
export interface Conditions {
  ethereum: Ethereum;
  /** The chances that a request is lost, that it takes a step of the simulation, and that a lagging node answers. */
  lost: number;
  slow: number;
  lagging: number;
  /** The largest range of logs. */
  maxBlocks: number;
  /** Whether `eth_call` has only the newest states, and not that of the final block. */
  isShallow?: boolean;
  /** Logs before this block are deleted. Requests for them are refused, or answered without them. */
  pruned?: { readonly before: number; readonly isRefused: boolean } | undefined;
  /** Called with each transaction before the pool takes it. */
  onSend(job: PayoutJob, offer: TransactionTerms): void;
}

const SEQUENCE = inputOf(bitcoinBridge(BRIDGE), "sequence", []);
const word = (value: bigint | number | string): string => `0x${BigInt(value).toString(16).padStart(64, "0")}`;
const refuse = (reason: string): never => {
  throw new MezoError("invalid", reason);
};
const LOST = new MezoError("unreachable", "no answer");

/** The chain as one of the provider's nodes has it. */
interface View {
  readonly ethereum: Ethereum;
  readonly head: number;
}

const hashes = new WeakMap<State, string>();
let hashCount = 1;
function hashOf(state: State | undefined): string {
  if (!state?.number) return word(1);
  if (!hashes.has(state)) hashes.set(state, word(++hashCount));
  return hashes.get(state) as string;
}

/** The logs of one block, with a single transfer for all that the contract has got or paid. */
function blockLogsOf(view: View, filter: { blockHash: string }) {
  const { number, locks, held } = stateAt(view, filter);
  const inflow = held - stateAt(view, number - 1).held;
  const [from, to, amount] = inflow < 0n ? [BRIDGE, 1, -inflow] : [1, BRIDGE, inflow];
  return [
    ...locks.filter(({ block }) => block === number).map(() => ({ address: BRIDGE, topics: [ASSETS_LOCKED] })),
    { address: TOKEN, topics: [TRANSFER, word(from), word(to)], data: word(amount) },
  ];
}

function stateAt({ ethereum, head }: View, block: number | string | { blockHash: string }): State {
  if (typeof block === "object")
    return (
      ethereum.blocks.findLast((one) => one.number <= head && hashOf(one) === block.blockHash) ??
      refuse("unknown block")
    );
  const number = { latest: head, finalized: Math.max(0, head - FINALITY) }[block] ?? Number(block);
  return (number <= head ? ethereum.blocks[number] : undefined) ?? refuse("header not found");
}

/** Like geth, a node returns no logs for blocks that it does not have yet. */
function logsOf(view: View, { fromBlock, toBlock, topics }, { maxBlocks, pruned }: Conditions) {
  const [from, to] = [Number(fromBlock), Number(toBlock)];
  if (to - from >= maxBlocks) refuse("the range is too large");
  if (pruned?.isRefused && from < pruned.before) refuse("pruned history unavailable");
  const { locks, payouts } = stateAt(view, "latest");
  const isIn = ({ block }) => block >= Math.max(from, pruned?.before ?? 0) && block <= to;
  if (topics[0] !== ASSETS_LOCKED) return payouts.filter(isIn);
  return locks.flatMap((lock, index) => {
    if (!isIn(lock)) return [];
    const topics = [ASSETS_LOCKED, word(index + 1), word(lock.to)];
    return { address: BRIDGE, topics, data: word(lock.amount), blockNumber: toQuantity(lock.block) };
  });
}

const METHODS = {
  eth_chainId: ({ ethereum }: View) => toQuantity(Number(ethereum.payoutContract.chainId)),
  eth_getCode: () => "0x60",
  eth_getBlockByNumber(view: View, [tag]) {
    const state = stateAt(view, tag);
    const parentHash = hashOf(view.ethereum.blocks[state.number - 1]);
    return { number: toQuantity(state.number), hash: hashOf(state), parentHash };
  },
  eth_call(view: View, [{ to, data }, block], { isShallow }: Conditions) {
    const { number, held, locks } = stateAt(view, block);
    if (isShallow && number <= view.head - FINALITY) refuse("missing trie node");
    return word(to === TOKEN ? held : data === SEQUENCE ? locks.length : TOKEN);
  },
  eth_getLogs: (view: View, [filter], conditions: Conditions) =>
    filter.blockHash ? blockLogsOf(view, filter) : logsOf(view, filter, conditions),
};

export class Provider implements EthereumNode, PayoutChain {
  readonly #conditions: Conditions;
  readonly #random: Random;
  readonly #ranges = new LogRanges(this, { address: BRIDGE, topics: ["payouts"] }, 1000);
  readonly #delayed: (() => void)[] = [];
  #isClosed = false;
  /** Another chain stays until the client has asked which chain it is. No client could notice a shorter visit. */
  #stranger: Ethereum | undefined;

  constructor(conditions: Conditions, random: Random) {
    this.#conditions = conditions;
    this.#random = random;
  }

  /** Lets the slow requests arrive. */
  step(): void {
    for (const arrive of this.#delayed.splice(0)) arrive();
  }

  close(): void {
    this.#isClosed = true;
    this.step();
  }

  async #answer<T>(answer: (view: View) => T, namesChain = false): Promise<T> {
    const [conditions, random] = [this.#conditions, this.#random];
    if (random.chance(conditions.slow) && !this.#isClosed) await new Promise<void>((go) => this.#delayed.push(go));
    if (this.#isClosed || random.chance(conditions.lost)) throw LOST;
    const ethereum = this.#stranger ?? conditions.ethereum;
    this.#stranger = ethereum.payoutContract.chainId === ETHEREUM_ID || namesChain ? undefined : ethereum;
    const lag = random.chance(conditions.lagging) ? 1 + random.int(8) : 0;
    const result = answer({ ethereum, head: Math.max(0, ethereum.head.number - lag) });
    // The request has had its effect.
    if (random.chance(conditions.lost)) throw LOST;
    return result;
  }

  request = (method: string, params: readonly unknown[]) =>
    this.#answer((view) => METHODS[method](view, params, this.#conditions), method === "eth_chainId");

  block = (tag: string) => this.#answer((view) => stateAt(view, tag));

  readContractState: PayoutChain["readContractState"] = (block, numbers, accounts) =>
    this.#answer((view) => {
      const [{ payoutContract }, { held, signers, payouts }] = [view.ethereum, stateAt(view, block)];
      const isFirst = payoutContract.mezoChainId === undefined;
      const paid = new Map(payouts.map((one) => [one.sequence, isFirst ? PAID_TO_SOMEBODY : one.fingerprint]));
      const known = signers.accounts.filter((account) => !isFirst || accounts.includes(account));
      const found = numbers.map((number) => paid.get(number) ?? UNPAID);
      return { payoutContract, tbtcBalance: held, signers: { ...signers, accounts: known }, payouts: found };
    }, true);

  async logs(lowestBlock: number, to: number) {
    const { from, answer } = await this.#ranges.readBackwards(lowestBlock, to, undefined as never);
    return { from, payouts: new Map((answer as State["payouts"]).map((one) => [one.sequence, one.fingerprint])) };
  }

  dryRun: PayoutChain["dryRun"] = (block, payouts) =>
    this.#answer((view) => {
      let state = stateAt(view, block);
      return payouts.map((payout) => {
        const after = view.ethereum.pay(state, payout);
        state = after ?? state;
        return after !== undefined;
      });
    });

  account = (block: number) =>
    this.#answer((view) => {
      const nonce = stateAt(view, block).transactions.length;
      return { address: "0xfee", nonce, balance: view.ethereum.balance };
    });

  /** The suggestion is often too low. */
  suggestedPriorityFee = () => this.#answer(() => 10n ** 9n);

  estimateGas = (job: PayoutJob) =>
    this.#answer((view) => (view.ethereum.run(stateAt(view, "latest"), job) ? 100_000n : refuse("execution reverted")));

  /** The rules are geth's. */
  send = (job: PayoutJob, offer: TransactionTerms) =>
    this.#answer(({ ethereum }) => {
      const old = ethereum.pool.get(offer.nonce);
      if (offer.nonce < ethereum.head.transactions.length) refuse("nonce too low");
      if (offer.tip > offer.maxFee) refuse("max priority fee per gas higher than max fee per gas");
      if (offer.gas * offer.maxFee > ethereum.balance) refuse("insufficient funds for gas * price + value");
      if (old && (offer.maxFee * 10n < old.maxFee * 11n || offer.tip * 10n < old.tip * 11n))
        refuse("replacement transaction underpriced");
      this.#conditions.onSend(job, offer);
      ethereum.pool.set(offer.nonce, { ...offer, job });
      return { nonce: offer.nonce, hash: "0x1" };
    });
}
