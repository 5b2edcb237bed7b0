/**
 * Reads the bridge's state in a block whose state the Ethereum node has pruned. The finalized block is 64 to 95 blocks
 * old, and older while finality is late; Nethermind keeps 64 states, and geth 128.
 *
 * The state in that block is the state in the newest one, less what the logs of the blocks in between record. That is
 * exact only if no log is missing or from another branch. So the call and the logs name their blocks by hash (EIP-1898,
 * EIP-234), along the chain of parents: a node that lacks such a block refuses, where for a range it returns nothing.
 */
import { toQuantity } from "@coracle/evm";
import { codeOf, MezoError } from "../errors.ts";
import type { EthereumNode } from "./ethereum-node.ts";
import type { EthereumIdentity } from "./identity.ts";
import { ASSETS_LOCKED, ASSETS_UNLOCK_CONFIRMED, HANDED_OVER, quantityOf, TRANSFER } from "./logs.ts";

/** The last parameter of `eth_call`. */
export type BlockName = string | { readonly blockHash: string };

/** What some blocks have changed in the bridge. */
export interface Changes {
  readonly deposits: bigint;
  /** The growth of the contract's tBTC balance. */
  readonly inflow: bigint;
  /** The sequence numbers that were paid. */
  readonly paid: ReadonlySet<bigint>;
  readonly hasHandover: boolean;
}

export interface StateQuery<T> {
  read(block: BlockName): Promise<T>;
  /** Returns the value as it was before the changes. */
  undo(value: T, changes: Changes): T;
}

type Contracts = Pick<EthereumIdentity, "bridge" | "token">;

interface Log {
  readonly address: string;
  readonly topics: readonly string[];
  readonly data: string;
}

interface Header {
  readonly number: string;
  readonly hash: string;
  readonly parentHash: string;
}

interface BlockLogs {
  readonly number: number;
  readonly parentHash: string;
  readonly logs: readonly Log[];
}

/** More than a day without finality. Each block costs two requests, once. */
const MAX_DEPTH = 8192;

export class PrunedStates {
  readonly #node: Pick<EthereumNode, "request">;
  /** By hash. */
  readonly #blocks = new Map<string, BlockLogs>();

  constructor(node: Pick<EthereumNode, "request">) {
    this.#node = node;
  }

  /** Asks for the block's own state first. Every node words "pruned" differently, so any refusal counts as that. */
  async read<T>(contracts: Contracts, block: number, query: StateQuery<T>, signal: AbortSignal): Promise<T> {
    try {
      return await query.read(toQuantity(block));
    } catch (error) {
      if (codeOf(error) !== "invalid") throw error;
      const head = await this.#header("latest", signal);
      const depth = head ? quantityOf(head.number) - block : 0;
      if (!head || depth <= 0 || depth > MAX_DEPTH) throw error;
      const value = await query.read({ blockHash: head.hash });
      return query.undo(value, changesIn(await this.#logsAfter(contracts, block, head, signal), contracts));
    }
  }

  async #logsAfter(contracts: Contracts, block: number, head: Header, signal: AbortSignal): Promise<readonly Log[]> {
    for (const [hash, { number }] of this.#blocks) if (number <= block) this.#blocks.delete(hash);
    const logs: Log[] = [];
    for (let [number, hash] = [quantityOf(head.number), head.hash]; number > block; number--) {
      const found = this.#blocks.get(hash) ?? (await this.#readBlock(contracts, number, hash, signal));
      this.#blocks.set(hash, found);
      logs.push(...found.logs);
      hash = found.parentHash;
    }
    return logs;
  }

  async #readBlock(contracts: Contracts, number: number, blockHash: string, signal: AbortSignal): Promise<BlockLogs> {
    const header = await this.#header(toQuantity(number), signal);
    if (header?.hash !== blockHash)
      throw new MezoError("unreachable", `Ethereum's block ${number} was replaced while it was read.`);
    const filter = { blockHash, address: [contracts.bridge, contracts.token] };
    const logs = await this.#node.request("eth_getLogs", [filter], signal);
    if (!Array.isArray(logs)) throw new MezoError("invalid", "The Ethereum node did not answer with logs.");
    const isRelevant = (log: Log) => isFrom(log, contracts.bridge) || inflowOf(log, contracts) !== 0n;
    return { number, parentHash: header.parentHash, logs: logs.filter(isRelevant) };
  }

  async #header(name: string, signal: AbortSignal): Promise<Header | null> {
    return (await this.#node.request("eth_getBlockByNumber", [name, false], signal)) as Header | null;
  }
}

const isFrom = ({ address }: Log, contract: string): boolean => address.toLowerCase() === contract.toLowerCase();

function inflowOf(log: Log, { bridge, token }: Contracts): bigint {
  const [event, from = "", to = ""] = log.topics;
  if (!isFrom(log, token) || event !== TRANSFER) return 0n;
  const amountOf = (account: string) => (BigInt(account) === BigInt(bridge) ? BigInt(log.data) : 0n);
  return amountOf(to) - amountOf(from);
}

function changesIn(logs: readonly Log[], contracts: Contracts): Changes {
  const events = (topic: string) => logs.filter((log) => isFrom(log, contracts.bridge) && log.topics[0] === topic);
  return {
    deposits: BigInt(events(ASSETS_LOCKED).length),
    inflow: logs.reduce((sum, log) => sum + inflowOf(log, contracts), 0n),
    paid: new Set(events(ASSETS_UNLOCK_CONFIRMED).map(({ topics: [, sequence = ""] }) => BigInt(sequence))),
    hasHandover: events(HANDED_OVER).length > 0,
  };
}
