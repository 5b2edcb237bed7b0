/**
 * Reads the bridge's deposits ("locks") and payouts from Ethereum, up to a finalized block. The logs are checked for
 * completeness against the contract's state, so a node that lags or has pruned old logs makes this fail.
 */

import { setTimeout as delay } from "node:timers/promises";
import type { Entry } from "@coracle/bridge";
import { fromHex, keccak256, toHex, toWord } from "@coracle/evm";
import { bitcoinBridge } from "../bridge/attestation.ts";
import { ContractClient } from "../bridge/contract-client.ts";
import { type BlockHead, readHead, readSequence, reservesQuery, stalenessOf } from "../bridge/contract-state.ts";
import type { EthereumNode } from "../bridge/ethereum-node.ts";
import type { LockedEvent } from "../bridge/events.ts";
import type { EthereumIdentity } from "../bridge/identity.ts";
import { LockSearch } from "../bridge/lock-search.ts";
import { LogRanges } from "../bridge/log-ranges.ts";
import { ASSETS_LOCKED, ASSETS_UNLOCK_CONFIRMED, TRANSFER } from "../bridge/logs.ts";
import { networkOf } from "../bridge/networks.ts";
import { PrunedStates, type StateQuery } from "../bridge/pruned-states.ts";
import { MezoError } from "../errors.ts";

const BATCH_SIZE = 10_000;
const MAX_ATTEMPTS = 4;
/** Ten blocks of Ethereum. A deposit is minted only after more than sixty. */
const MAX_HEAD_AGE_MS = 120_000;

export interface EthereumSideOptions {
  readonly node: EthereumNode;
  readonly identity: EthereumIdentity;
  /** The delay before the first retry of a request. It doubles with each retry. */
  readonly retryMs: number;
  /** In milliseconds since 1970. */
  readonly now: () => number;
  readonly signal: AbortSignal;
}

export class EthereumSide {
  readonly #options: EthereumSideOptions;
  readonly #block: number;
  readonly #states: PrunedStates;
  readonly head: BlockHead;
  readonly tbtcBalance: bigint;
  /** The sequence number of the contract's newest deposit. */
  readonly sequence: bigint;

  private constructor(
    options: EthereumSideOptions,
    states: PrunedStates,
    head: BlockHead,
    tbtcBalance: bigint,
    sequence: bigint,
  ) {
    this.#options = options;
    this.#block = head.number;
    this.#states = states;
    this.head = head;
    this.tbtcBalance = tbtcBalance;
    this.sequence = sequence;
  }

  /** Reads the state at once, since nodes soon prune it. `minted` is the sequence number of the last minted deposit. */
  static async open(options: EthereumSideOptions, minted: bigint): Promise<EthereumSide> {
    const { node, identity, signal } = options;
    const states = new PrunedStates(node);
    return retrying(options, async () => {
      const head = await finalHead(options);
      const query = reservesQuery(node, identity, signal);
      const { sequence, tbtcBalance } = await states.read(identity, head.number, query, signal);
      if (sequence < minted && (await isLagging(options, minted)))
        throw new MezoError(
          "unreachable",
          `The Ethereum node lags behind: it has ${sequence} final deposits, and ${minted} were minted. Try again, or use another node.`,
        );
      return new EthereumSide(options, states, head, tbtcBalance, sequence);
    });
  }

  /** Resolves with all locks after number `start`, the newest first. */
  async locks(start: bigint): Promise<readonly LockedEvent[]> {
    const { identity, signal } = this.#options;
    const ranges = this.#ranges(ASSETS_LOCKED);
    const search = new LockSearch({
      ranges,
      bridge: identity.bridge,
      sequence: this.sequence,
      lowestBlock: 0,
      highestBlock: this.#block,
    });
    const found: LockedEvent[] = [];
    // Only finding a lock resets the retry count: a restarted search gets many empty answers before it fails again.
    const findMore = async (): Promise<void> => {
      for (const { length } = found; found.length === length;)
        for (const lock of await search.next(start + 1n, signal)) found.push(lock);
    };
    while (search.nextSequence > start) await retrying(this.#options, findMore);
    return found;
  }

  /** Resolves with all payouts from block `first` on. Reads further back while a paid withdrawal lacks its log. */
  async payouts(withdrawals: readonly Entry[], first: number | undefined): Promise<readonly Entry[]> {
    const ranges = this.#ranges(ASSETS_UNLOCK_CONFIRMED);
    const byId = new Map(withdrawals.map((withdrawal) => [withdrawal.id, withdrawal]));
    const withoutPayout = new Set(byId.keys());
    const found: Entry[] = [];
    let nextBlockDown = this.#block;
    const readOlderLogs = async (): Promise<void> => {
      const { from, answer } = await retrying(this.#options, () =>
        ranges.readBackwards(0, nextBlockDown, this.#options.signal),
      );
      for (const log of answer as readonly PayoutLog[]) {
        const payout = payoutOf(log, byId);
        withoutPayout.delete(payout.id);
        found.push(payout);
      }
      nextBlockDown = from - 1;
    };
    while (first !== undefined && nextBlockDown >= first) await readOlderLogs();
    if (withoutPayout.size === 0) return found;
    // Ask the contract which of the rest are paid. The audited block's state may be pruned by now, so ask a newer
    // block, and first exclude the withdrawals paid since.
    const { number: newerBlock } = await retrying(this.#options, () => finalHead(this.#options));
    for (let to = newerBlock; to > this.#block;) {
      const laterLogs = await retrying(this.#options, () =>
        ranges.readBackwards(this.#block + 1, to, this.#options.signal),
      );
      for (const log of laterLogs.answer as readonly PayoutLog[]) withoutPayout.delete(payoutOf(log, byId).id);
      to = laterLogs.from - 1;
    }
    for (const id of withoutPayout) {
      if (!(await this.#isPaid(id, Math.max(newerBlock, this.#block)))) continue;
      while (withoutPayout.has(id) && nextBlockDown >= 0) await readOlderLogs();
      if (withoutPayout.has(id))
        throw new MezoError("invalid", `The Ethereum node left out the payout of withdrawal ${id}. Use another node.`);
    }
    return found;
  }

  /** Resolves with the sum of all tBTC that the contract has received from block `first` on, deposits included. */
  async received(first: number): Promise<bigint> {
    const { node, identity, signal } = this.#options;
    const topics = [TRANSFER, null, toHex(toWord(BigInt(identity.bridge)))];
    const ranges = new LogRanges(node, { address: identity.token, topics }, BATCH_SIZE);
    let sum = 0n;
    for (let to = this.#block; to >= first;) {
      const { from, answer } = await retrying(this.#options, () => ranges.readBackwards(first, to, signal));
      for (const { data } of answer as readonly { readonly data: string }[]) sum += BigInt(data);
      to = from - 1;
    }
    return sum;
  }

  async #isPaid(id: string, block: number): Promise<boolean> {
    const { node, identity, signal } = this.#options;
    const [contract, number] = [bitcoinBridge(identity.bridge), BigInt(id)];
    const query: StateQuery<boolean> = {
      read: async (name) => (await new ContractClient(node, name).view(contract, "confirmedUnlocks", number))[0],
      undo: (isPaid, { paid }) => isPaid && !paid.has(number),
    };
    return retrying(this.#options, () => this.#states.read(identity, block, query, signal));
  }

  #ranges(topic: string): LogRanges {
    const { node, identity } = this.#options;
    return new LogRanges(node, { address: identity.bridge, topics: [topic] }, BATCH_SIZE);
  }
}

async function finalHead({ node, identity, now, signal }: EthereumSideOptions): Promise<BlockHead> {
  const head = await readHead(node, "finalized", signal);
  if (!head) throw new MezoError("unreachable", "Ethereum has no finalized block yet.");
  const staleness = stalenessOf(head, networkOf(identity.chainId).maxFinalAgeMs, now());
  if (staleness) throw new MezoError("unreachable", staleness);
  return head;
}

/** Whether lag explains why deposit `minted` is not final here. If not, coins were minted without a deposit. */
async function isLagging({ node, identity, now, signal }: EthereumSideOptions, minted: bigint): Promise<boolean> {
  const head = await readHead(node, "latest", signal);
  if (!head) return true;
  const isPublic = networkOf(identity.chainId).chainId !== undefined;
  if (isPublic && stalenessOf(head, MAX_HEAD_AGE_MS, now())) return true;
  return (await readSequence(node, identity.bridge, head.number, signal)) >= minted;
}

interface PayoutLog {
  readonly topics: readonly [event: string, sequence: string, recipientHash: string];
  readonly data: string;
}

/** The log has only the hash of the recipient. */
function payoutOf({ topics: [, sequence, hash], data }: PayoutLog, withdrawals: ReadonlyMap<string, Entry>): Entry {
  const id = String(BigInt(sequence));
  const expectedRecipient = withdrawals.get(id)?.to;
  const to =
    expectedRecipient && toHex(keccak256(fromHex(expectedRecipient))) === hash
      ? expectedRecipient
      : `the address with the hash ${hash}`;
  return { id, to, amount: BigInt(data.slice(0, 66)) };
}

/** An audit makes thousands of requests, and providers refuse some. */
async function retrying<T>({ retryMs, signal }: EthereumSideOptions, work: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await work();
    } catch (error) {
      if (tries === MAX_ATTEMPTS) throw error;
      await delay(retryMs * 2 ** (tries - 1), undefined, { signal });
    }
  }
}
