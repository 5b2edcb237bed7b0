/** Executes read-only calls, for `eth_call`, `eth_estimateGas` and related methods. */
import type { Backend, ChainReader, Header } from "../../backend.ts";
import { createMachine } from "../../execute/create-machine.ts";
import { ExecutionAborted, InvalidTransaction } from "../../execute/errors.ts";
import type { Machine, Message } from "../../execute/machine.ts";
import type { Tracer } from "../../execute/tracer.ts";
import type { BlockContext, ForkRules, StateReader, TransactionResult } from "../../types.ts";
import { failed } from "../errors.ts";
import type { RpcLimits } from "../limits.ts";
import { type CallArguments, feesOf, payloadOf, requireChain, zeroAddress } from "./arguments.ts";
import { type Deadline, deadlineIn } from "./deadline.ts";
import { environmentOf, overrideEnvironment } from "./environment.ts";
import { accountOverrides, type BlockOverrides, type StateOverrides } from "./overrides.ts";
import { type MovablePrecompiles, movablePrecompiles } from "./precompiles.ts";

/** A block and the state after it, on which a call is based. */
export interface BlockState {
  readonly header: Header;
  readonly state: StateReader;
}

export interface CallSettings {
  readonly state?: StateOverrides | undefined;
  readonly block?: BlockOverrides | undefined;
  readonly tracer?: Tracer;
  readonly deadline?: Deadline;
}

/** A prepared call, which can be executed repeatedly with different amounts of gas. */
export interface PreparedCall {
  readonly block: BlockContext;
  readonly rules: ForkRules;
  readonly message: Omit<Message, "gasLimit">;
  /** Throws `InvalidTransaction` like the machine. */
  run(gasLimit: bigint, changes?: Partial<Message>, tracer?: Tracer): TransactionResult;
}

/** Owns this thread's EVM instance. */
export class CallExecutor {
  readonly machine: Machine;
  readonly precompiles: MovablePrecompiles;
  readonly #chain: ChainReader;
  readonly #limits: Pick<RpcLimits, "gasCap" | "evmTimeoutMs">;
  /** Caches the last block's context, with and without fees. `beginCalls` keeps its cache only for the same object. */
  #lastBlock: { readonly header: Header; readonly priced: BlockContext; readonly free: BlockContext } | undefined;

  constructor(backend: Pick<Backend, "chain" | "machine">, limits: Pick<RpcLimits, "gasCap" | "evmTimeoutMs">) {
    this.precompiles = movablePrecompiles(backend.machine);
    this.machine = createMachine(this.precompiles.options);
    this.#chain = backend.chain;
    this.#limits = limits;
  }

  deadline(): Deadline {
    return deadlineIn(this.#limits.evmTimeoutMs);
  }

  prepare(base: BlockState, given: CallArguments, settings: CallSettings = {}): PreparedCall {
    requireChain(given, this.#chain.chainId);
    const { state: overrides = [], deadline = this.deadline() } = settings;
    const { priced, free } = this.#environmentsOf(base.header, settings.block);
    const isLondon = base.header.baseFeePerGas !== undefined;
    const { gasPrice } = feesOf(given, isLondon ? priced.baseFee : undefined);
    // A call that pays nothing must not fail because its price is below the base fee.
    const isFree = gasPrice === 0n && !given.maxFeePerBlobGas;
    const block = isFree
      ? free
      : {
          ...priced,
          baseFee: gasPrice === 0n ? 0n : priced.baseFee,
          blobBaseFee: given.maxFeePerBlobGas ? priced.blobBaseFee : 0n,
        };
    const { difficulty } = base.header;
    const rules = this.#chain.forks.rulesOf({ difficulty, number: block.number, timestamp: block.timestamp });
    const message = { ...payloadOf(given), from: given.from ?? zeroAddress, gasPrice };
    const callOptions = { overrides: accountOverrides(overrides), shouldAbort: deadline.shouldAbort };
    // Estimates run a call many times, and each run may end before the machine looks at the clock.
    let runs = 0;
    return {
      block,
      rules,
      message,
      run: (gasLimit, changes, tracer = settings.tracer) => {
        if (runs++ > 0 && deadline.shouldAbort()) throw deadline.error();
        this.precompiles.move(overrides, rules);
        try {
          this.machine.beginCalls(block, rules, base.state);
          return this.machine.call(
            changes ? { ...message, ...changes, gasLimit } : { ...message, gasLimit },
            tracer ? { ...callOptions, tracer } : callOptions,
          );
        } catch (error) {
          throw error instanceof ExecutionAborted ? deadline.error() : error;
        } finally {
          this.precompiles.move([], rules);
        }
      },
    };
  }

  #environmentsOf(header: Header, overrides: BlockOverrides | undefined) {
    if (!overrides && this.#lastBlock?.header === header) return this.#lastBlock;
    const priced = overrideEnvironment(environmentOf(this.#chain, header), overrides);
    const known = { header, priced, free: { ...priced, baseFee: 0n, blobBaseFee: 0n } };
    if (!overrides) this.#lastBlock = known;
    return known;
  }

  /** Executes an `eth_call`, with the gas that the client wants, up to the limit. */
  call(base: BlockState, given: CallArguments, settings?: CallSettings): TransactionResult {
    const gas = this.capGas(given.gas);
    try {
      return this.prepare(base, given, settings).run(gas);
    } catch (error) {
      throw error instanceof InvalidTransaction ? failed(`err: ${error.message} (supplied gas ${gas})`) : error;
    }
  }

  /** Returns how much gas a call may use. `wanted` is the client's choice; undefined means as much as possible. */
  capGas(wanted: bigint | undefined): bigint {
    const cap = this.#limits.gasCap || UNLIMITED_GAS;
    return wanted === undefined || wanted > cap ? cap : wanted;
  }
}

/** Half of the maximum 64-bit value, so that sums do not overflow. */
const UNLIMITED_GAS = 2n ** 63n - 1n;
