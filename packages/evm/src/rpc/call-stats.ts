/** Counts requests for metrics. Uses only names of methods that exist, so that clients can't create new metrics. */
import { codes } from "./errors.ts";

export interface MethodCalls {
  /** `other` for methods that are not available. */
  readonly method: string;
  readonly count: number;
  /** How many of them failed. */
  readonly failed: number;
  /** The total duration of all these calls. */
  readonly ms: number;
}

export class CallStats {
  readonly #calls = new Map<string, { -readonly [Name in keyof MethodCalls]: MethodCalls[Name] }>();

  /** Runs a method, and records its duration and whether it failed. */
  count(method: string, run: () => unknown): unknown {
    const from = performance.now();
    const succeed = (result: unknown) => {
      this.#record(method, performance.now() - from, 0);
      return result;
    };
    const fail = (error: unknown): never => {
      const isUnknown = (error as { readonly code?: unknown }).code === codes.methodNotFound;
      this.#record(isUnknown ? "other" : method, performance.now() - from, 1);
      throw error;
    };
    try {
      const result = run();
      return result instanceof Promise ? result.then(succeed, fail) : succeed(result);
    } catch (error) {
      return fail(error);
    }
  }

  /** Returns the numbers since the last call of this method, and resets them. */
  take(): readonly MethodCalls[] {
    const calls = [...this.#calls.values()];
    this.#calls.clear();
    return calls;
  }

  #record(method: string, ms: number, failed: number): void {
    const calls = this.#calls.get(method) ?? { method, count: 0, failed: 0, ms: 0 };
    if (calls.count === 0) this.#calls.set(method, calls);
    calls.count++;
    calls.failed += failed;
    calls.ms += ms;
  }
}
