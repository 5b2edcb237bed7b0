/**
 * Decides where a query runs. Most are short, and handing them to another thread would cost more than answering them.
 * So each is first tried on the thread that serves the clients, with little time and memory. One that needs more starts
 * again on the query thread, with the full limits. There it delays no payment and no small read, only one of them has
 * memory at a time, and if it ends the thread, no connection, filter or subscription is lost.
 */
import type { MachineOptions } from "../../execute/machine.ts";
import type { Precompile } from "../../types.ts";
import { CallExecutor } from "../call/caller.ts";
import type { Context } from "../context.ts";
import { codes, OverLimitError } from "../errors.ts";
import type { RpcLimits } from "../limits.ts";
import { callMethod } from "../methods/methods.ts";
import { SlowCallQueue } from "../slow-call-queue.ts";
import { QueryThread } from "./thread.ts";

const SHORT_MS = 50;
const SHORT_BYTES = 4 << 20;
/** A precompile can't be interrupted. The slowest take about `SHORT_MS` for this much gas. */
const SHORT_PRECOMPILE_GAS = 1_000_000n;

export class Queries {
  readonly #slowCalls = new SlowCallQueue();
  readonly #context: Context;
  readonly #thread: QueryThread | undefined;

  constructor(context: Context) {
    const { backend, limits } = context;
    this.#thread = backend.source && new QueryThread(backend.source, limits);
    this.#context = this.#thread ? withLowerLimits(context) : context;
  }

  /** Returns or throws what the method does, or a promise of it. `isGone` tells whether the client has disconnected. */
  answer(method: string, params: unknown, isGone: () => boolean = () => false): unknown {
    const handOver = async (error: unknown) => {
      if (!this.#thread || !(error instanceof OverLimitError)) throw error;
      const answer = await this.#thread.ask(method, params, isGone);
      // The answer may tell of a block that this thread has not heard of yet.
      this.#context.backend.refresh?.();
      return answer;
    };
    return this.#slowCalls.take(() => {
      try {
        const result = callMethod(this.#context, undefined, method, params);
        return result instanceof Promise ? result.catch(handOver) : result;
      } catch (error) {
        return handOver(error);
      }
    }, isGone);
  }

  async close(): Promise<void> {
    await this.#thread?.close();
  }
}

function withLowerLimits(context: Context): Context {
  const { chain, backend, limits: full } = context;
  const limits: RpcLimits = {
    ...full,
    evmTimeoutMs: Math.min(full.evmTimeoutMs || SHORT_MS, SHORT_MS),
    traceTimeoutMs: Math.min(full.traceTimeoutMs || SHORT_MS, SHORT_MS),
    maxAnswerBytes: Math.min(full.maxAnswerBytes, SHORT_BYTES),
  };
  return {
    ...context,
    limits,
    caller: new CallExecutor({ chain, machine: withShortPrecompiles(backend.machine) }, limits),
  };
}

function withShortPrecompiles(options: MachineOptions): MachineOptions {
  // The machine tells by the identity of the map whether the precompiles have changed.
  const known = new WeakMap<object, ReadonlyMap<string, Precompile>>();
  return {
    ...options,
    precompiles: (rules) => {
      const all = options.precompiles(rules);
      const short = known.get(all) ?? new Map([...all].map(([address, run]) => [address, shortPrecompile(run)]));
      known.set(all, short);
      return short;
    },
  };
}

/** Precompiles compare their price with the gas before they work, so one that fails with less gas has cost nothing. */
const shortPrecompile =
  (run: Precompile): Precompile =>
  (input, gas) => {
    if (gas <= SHORT_PRECOMPILE_GAS) return run(input, gas);
    const result = run(input, SHORT_PRECOMPILE_GAS);
    if (result === undefined) throw new OverLimitError(codes.timeout, "a precompile may need more time");
    return result;
  };
