/** The tracers of `debug_trace*`, by name. */
import type { Tracer } from "../../execute/tracer.ts";
import type { Address, ForkRules, StateReader, TransactionResult } from "../../types.ts";
import type { ResponseBudget } from "../budget.ts";
import { failed } from "../errors.ts";
import { callTracer } from "./call-tracer.ts";
import { fourByteTracer } from "./four-byte-tracer.ts";
import { prestateTracer } from "./prestate-tracer.ts";
import { structTracer } from "./struct-tracer.ts";

/** What a tracer can know about a transaction before it runs. */
export interface TracedTransaction {
  readonly from: Address;
  /** The address of the new contract if the transaction creates one. */
  readonly to: Address;
  readonly isCreation: boolean;
  readonly gasLimit: bigint;
  readonly coinbase: Address;
  readonly authorities: readonly Address[];
  readonly rules: ForkRules;
  /** The number of logs of earlier transactions in the block. */
  readonly firstLogIndex: number;
  /** Returns the state before the transaction. */
  before(): StateReader;
  /** Returns the state after the transaction. Call this only after it has run. */
  after(): StateReader;
}

/** Observes one transaction and then returns the result. */
export interface TraceRecorder extends Tracer {
  /** Returns JSON text, because traces are too large to be built as objects first. */
  result(outcome: TransactionResult): string;
}

/** A recorder must charge its output to `budget` before it buffers it. */
export type TracerFactory = (
  transaction: TracedTransaction,
  config: Readonly<Record<string, unknown>>,
  budget: ResponseBudget,
) => TraceRecorder;

const factories: Readonly<Record<string, TracerFactory>> = {
  callTracer,
  prestateTracer,
  "4byteTracer": fourByteTracer,
  noopTracer: () => ({ result: () => "{}" }),
};

/** Returns the tracer with this name. Without a name, returns the one that records every instruction. */
export function tracerFactory(name: string | undefined): TracerFactory {
  if (name === undefined) return structTracer;
  const factory = Object.hasOwn(factories, name) ? factories[name] : undefined;
  if (factory) return factory;
  const known = Object.keys(factories).join(", ");
  throw failed(`tracer not found: there are ${known}, and without a name every instruction is traced`);
}
