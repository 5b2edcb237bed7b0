/**
 * Decides on which thread a query (a read-only method that may be slow or large) runs. Most are cheaper than a
 * hand-off, so each is first tried on the server's thread with low limits on time and size. If it exceeds them, it is
 * rerun on the query thread with the full limits. That thread runs one query at a time, so slow queries delay no other
 * requests, and a crash there loses no connection, filter or subscription.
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

const INLINE_TIMEOUT_MS = 50;
const INLINE_MAX_BYTES = 4 << 20;
/** A precompile can't be interrupted. The slowest take about `INLINE_TIMEOUT_MS` for this much gas. */
const INLINE_PRECOMPILE_GAS = 1_000_000n;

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
    const retryOnThread = async (error: unknown) => {
      if (!this.#thread || !(error instanceof OverLimitError)) throw error;
      const answer = await this.#thread.execute(method, params, isGone);
      // The answer may refer to a block that this thread does not see yet.
      this.#context.backend.refresh?.();
      return answer;
    };
    return this.#slowCalls.schedule(() => {
      try {
        const result = callMethod(this.#context, undefined, method, params);
        return result instanceof Promise ? result.catch(retryOnThread) : result;
      } catch (error) {
        return retryOnThread(error);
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
    evmTimeoutMs: Math.min(full.evmTimeoutMs || INLINE_TIMEOUT_MS, INLINE_TIMEOUT_MS),
    traceTimeoutMs: Math.min(full.traceTimeoutMs || INLINE_TIMEOUT_MS, INLINE_TIMEOUT_MS),
    maxAnswerBytes: Math.min(full.maxAnswerBytes, INLINE_MAX_BYTES),
  };
  return {
    ...context,
    limits,
    caller: new CallExecutor({ chain, machine: withCappedPrecompiles(backend.machine) }, limits),
  };
}

function withCappedPrecompiles(options: MachineOptions): MachineOptions {
  // The machine tells by the identity of the map whether the precompiles have changed.
  const known = new WeakMap<object, ReadonlyMap<string, Precompile>>();
  return {
    ...options,
    precompiles: (rules) => {
      const all = options.precompiles(rules);
      const capped = known.get(all) ?? new Map([...all].map(([address, run]) => [address, cappedPrecompile(run)]));
      known.set(all, capped);
      return capped;
    },
  };
}

/** Sends expensive calls to the query thread. The trial is free: a precompile checks its price before it works. */
const cappedPrecompile =
  (run: Precompile): Precompile =>
  (input, gas) => {
    if (gas <= INLINE_PRECOMPILE_GAS) return run(input, gas);
    const result = run(input, INLINE_PRECOMPILE_GAS);
    if (result === undefined) throw new OverLimitError(codes.timeout, "a precompile may need more time");
    return result;
  };
