import { fromHex } from "../bytes/hex.ts";
import type { AccountOverride, Machine } from "../execute/machine.ts";
import { activationSlots, beginningSlots } from "../forks/activations.ts";
import { type ChainRules, GAS_PER_BLOB } from "../forks/rules.ts";
import type { ForkSchedule } from "../forks/schedule.ts";
import type { Transaction } from "../transaction/transaction.ts";
import type { BlockContext, Hash, StateChanges, StateReader, TransactionResult } from "../types.ts";
import type { Block } from "./block.ts";
import { bloomOf, joinBlooms } from "./bloom.ts";
import { blobBaseFee } from "./fees.ts";
import type { Header } from "./header.ts";
import type { Receipt } from "./receipt.ts";
import { payRewards } from "./rewards.ts";
import { collectRequests, payWithdrawals, requestsHashOf, setAccount, startBlock } from "./system.ts";

/** The header's fields that are known before the first transaction. */
export type BlockStart = Pick<
  Header,
  | "parentHash"
  | "coinbase"
  | "difficulty"
  | "number"
  | "gasLimit"
  | "timestamp"
  | "mixHash"
  | "baseFeePerGas"
  | "excessBlobGas"
  | "parentBeaconBlockRoot"
>;

/** What is known once all transactions were executed. */
export interface BlockEnd {
  readonly changes: StateChanges;
  readonly receipts: readonly Receipt[];
  /** In wei: base fees, blob fees, and the balances of destroyed contracts. */
  readonly burnt: bigint;
  readonly fields: Pick<Header, "gasUsed" | "logsBloom" | "blobGasUsed" | "requestsHash">;
}

export interface RunContext {
  readonly machine: Machine;
  readonly forks: ForkSchedule;
  readonly state: StateReader;
  /** Returns the state's root after these changes. Receipts before Byzantium contain it. */
  readonly rootAfter: (changes: StateChanges) => Hash;
  /** Returns the hash of an earlier block. */
  readonly hashAt: (number: bigint) => Hash | undefined;
}

/** Executes a block, one transaction after the other, on the state after its parent. Needs `forks.forBlock`. */
export class BlockRun {
  readonly #machine: Machine;
  readonly #start: BlockStart;
  readonly #rootAfter: RunContext["rootAfter"];
  readonly #rules: ChainRules;
  readonly #context: BlockContext;
  readonly #depositContract: string | undefined;
  readonly #scheduleUpdate: AccountOverride | undefined;
  readonly #receipts: Receipt[] = [];
  #gasUsed = 0n;
  #blobs = 0;
  #burntFees = 0n;

  constructor({ machine, forks, state, hashAt, rootAfter }: RunContext, start: BlockStart) {
    this.#machine = machine;
    this.#start = start;
    this.#rootAfter = rootAfter;
    this.#rules = forks.rulesOf(start);
    this.#depositContract = forks.depositContract;
    this.#scheduleUpdate = scheduleUpdate(forks, state, start.number);
    this.#context = {
      chainId: forks.chainId,
      number: start.number,
      timestamp: start.timestamp,
      coinbase: start.coinbase,
      gasLimit: start.gasLimit,
      difficulty: start.difficulty,
      prevRandao: start.mixHash,
      baseFee: start.baseFeePerGas ?? 0n,
      blobBaseFee: blobBaseFee(start.excessBlobGas ?? 0n, this.#rules.blobs),
      blockHash: (number: bigint) => hashAt(number) ?? new Uint8Array(32),
    };
    machine.begin(this.#context, this.#rules, state);
    startBlock(machine, start as Header, this.#rules);
  }

  get gasUsed(): bigint {
    return this.#gasUsed;
  }

  get blobsLeft(): number {
    return (this.#rules.blobs?.max ?? 0) - this.#blobs;
  }

  /** Throws `InvalidTransaction`, and changes nothing, if the transaction is not valid in this block. */
  transact(transaction: Transaction): TransactionResult {
    const result = this.#machine.transact(transaction);
    const blobs = transaction.blobVersionedHashes?.length ?? 0;
    this.#gasUsed += result.gasUsed;
    this.#blobs += blobs;
    const { baseFee, blobBaseFee } = this.#context;
    if (!transaction.isSystem) this.#burntFees += result.gasUsed * baseFee + GAS_PER_BLOB * BigInt(blobs) * blobBaseFee;
    const { status, logs } = result;
    const outcome = this.#rules.isByzantium ? { status } : { stateRoot: this.#rootAfter(this.#machine.changes()) };
    const { type } = transaction;
    this.#receipts.push({ type, cumulativeGasUsed: this.#gasUsed, logsBloom: bloomOf(logs), logs, ...outcome });
    return result;
  }

  finish({ withdrawals = [], ommers = [] }: Partial<Pick<Block, "withdrawals" | "ommers">> = {}): BlockEnd {
    const rules = this.#rules;
    const receipts = this.#receipts;
    const logs = receipts.flatMap((receipt) => receipt.logs);
    const contract = this.#depositContract === undefined ? undefined : fromHex(this.#depositContract);
    const requests = rules.isPrague ? collectRequests(this.#machine, logs, contract) : [];
    payWithdrawals(this.#machine, withdrawals);
    payRewards(this.#machine, this.#start, ommers, rules);
    if (this.#scheduleUpdate) setAccount(this.#machine, this.#scheduleUpdate);
    return {
      changes: this.#machine.changes(),
      receipts,
      burnt: this.#burntFees + this.#machine.lostBalance(),
      fields: {
        gasUsed: this.#gasUsed,
        logsBloom: joinBlooms(receipts.map(({ logsBloom }) => logsBloom)),
        ...(rules.isCancun && { blobGasUsed: GAS_PER_BLOB * BigInt(this.#blobs) }),
        ...(rules.isPrague && { requestsHash: requestsHashOf(requests) }),
      },
    };
  }
}

/** What the block itself writes to the schedule's account. The nonce keeps it from being removed as empty (EIP-161). */
function scheduleUpdate(forks: ForkSchedule, parent: StateReader, height: bigint): AccountOverride | undefined {
  const { onChainRules, activations } = forks;
  if (!onChainRules) return undefined;
  const stateDiff = [
    ...activationSlots(forks.after(parent).activations, activations),
    ...beginningSlots(activations, height),
  ];
  return stateDiff.length > 0 ? { address: fromHex(onChainRules.address), nonce: 1n, stateDiff } : undefined;
}
