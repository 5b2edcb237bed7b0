/** Geth's `callTracer`, for the `debug_trace*` methods. */
import { toHex, toQuantity } from "../../bytes/hex.ts";
import { toWord } from "../../bytes/integers.ts";
import type { FrameEnd, FrameStart, Step } from "../../execute/tracer.ts";
import type { Log, TransactionResult } from "../../types.ts";
import { logBytes, type ResponseBudget } from "../budget.ts";
import { REVERTED, revertReason } from "../call/revert.ts";
import { logOpcodes, opcodes } from "./opcodes.ts";
import type { TracedTransaction, TraceRecorder, TracerFactory } from "./tracers.ts";

interface Frame {
  readonly start: FrameStart;
  end: FrameEnd | undefined;
  readonly calls: Frame[];
  /** The frame's logs. `position` is the number of calls that the frame had made before. */
  readonly logs: { readonly log: Log; readonly index: number; readonly position: number }[];
  /** The number of logs before this frame. Counting continues from here if the frame fails. */
  readonly logIndex: number;
}

/** The approximate JSON size of a call without its input and output. */
const FRAME_BYTES = 200;
/** JSON escapes a control character in a revert reason as six characters. */
const ESCAPE_BYTES = 6;
const LOG_GAS_PER_BYTE = 8;

/** Records the tree of calls. `onlyTopCall` records only the outermost call, and `withLog` includes logs. */
export const callTracer: TracerFactory = (transaction, config, budget) =>
  new CallTracer(transaction, budget, config.onlyTopCall === true, config.withLog === true);

class CallTracer implements TraceRecorder {
  readonly opcodes = logOpcodes;
  readonly #transaction: TracedTransaction;
  readonly #budget: ResponseBudget;
  readonly #isTopOnly: boolean;
  readonly #openFrames: Frame[] = [];
  #root: Frame | undefined;
  #logIndex: number;
  /** Set only if logs are wanted, because observed code runs more slowly. */
  readonly step?: (step: Step) => void;

  constructor(transaction: TracedTransaction, budget: ResponseBudget, isTopOnly: boolean, withLog: boolean) {
    this.#transaction = transaction;
    this.#budget = budget;
    this.#isTopOnly = isTopOnly;
    this.#logIndex = transaction.firstLogIndex;
    if (withLog) this.step = (step) => this.#takeLog(step);
  }

  enter(start: FrameStart): void {
    const frame: Frame = { start, end: undefined, calls: [], logs: [], logIndex: this.#logIndex };
    const parent = this.#openFrames.at(-1);
    if (!parent) this.#root = frame;
    else if (!this.#isTopOnly) parent.calls.push(frame);
    this.#openFrames.push(frame);
    this.#spend(frame, FRAME_BYTES + 2 * start.input.length);
  }

  exit(end: FrameEnd): void {
    const frame = this.#openFrames.pop();
    if (!frame) return;
    const reason = end.error === REVERTED ? revertReason(end.output) : undefined;
    this.#spend(frame, 2 * end.output.length + ESCAPE_BYTES * (reason?.length ?? 0));
    frame.end = end;
    if (end.error !== undefined) this.#logIndex = frame.logIndex;
  }

  result({ gasUsed }: TransactionResult): string {
    if (!this.#root) return "null";
    const { gasLimit } = this.#transaction;
    return JSON.stringify({
      ...formatFrame(this.#root, false),
      gas: toQuantity(gasLimit),
      gasUsed: toQuantity(gasUsed),
    });
  }

  #takeLog(step: Step): void {
    const frame = this.#openFrames.at(-1);
    const log = logOf(step);
    if (!frame || !log) return;
    this.#spend(frame, logBytes(log));
    frame.logs.push({ log, index: this.#logIndex++, position: frame.calls.length });
  }

  #spend(frame: Frame, bytes: number): void {
    if (!this.#isTopOnly || frame === this.#root) this.#budget.spend(bytes);
  }
}

/** Returns the log that a LOG instruction is about to write, or undefined for any other instruction. */
export function logOf(step: Step): Log | undefined {
  const { opcode, stackSize } = step;
  if (opcode < opcodes.log0 || opcode > opcodes.log4) return undefined;
  const count = opcode - opcodes.log0;
  if (stackSize < count + 2) return undefined;
  const [offset, size] = [Number(step.stack(0)), Number(step.stack(1))];
  // Don't allocate the size that the instruction asks for if it will run out of gas (32 MiB cost billions of gas).
  if (size > 1 << 25 || size * LOG_GAS_PER_BYTE > step.gas) return undefined;
  // Memory grows only when the instruction runs, so bytes beyond its current end are 0.
  const data = new Uint8Array(size);
  if (size > 0 && offset < step.memorySize) data.set(step.memory().subarray(offset, offset + size));
  return {
    address: step.address.slice(),
    topics: Array.from({ length: count }, (_, i) => toWord(step.stack(2 + i))),
    data,
  };
}

function formatFrame({ start, end, calls, logs }: Frame, hasParentFailed: boolean): Readonly<Record<string, unknown>> {
  const isCreation = start.kind === "CREATE" || start.kind === "CREATE2";
  const error = end?.error;
  const output = end?.output ?? new Uint8Array(0);
  const hasFailed = hasParentFailed || error !== undefined;
  const reason = error === REVERTED ? revertReason(output) : undefined;
  return {
    type: start.kind,
    from: toHex(start.from),
    gas: toQuantity(start.gas),
    gasUsed: toQuantity(end?.gasUsed ?? 0n),
    ...(!(isCreation && error !== undefined) && { to: toHex(start.to) }),
    input: toHex(start.input),
    ...(output.length > 0 && (error === undefined || error === REVERTED) && { output: toHex(output) }),
    ...(error !== undefined && { error }),
    ...(reason !== undefined && { revertReason: reason }),
    ...(calls.length > 0 && { calls: calls.map((call) => formatFrame(call, hasFailed)) }),
    ...(logs.length > 0 &&
      !hasFailed && {
        logs: logs.map(({ log, index, position }) => ({
          address: toHex(log.address),
          topics: log.topics.map(toHex),
          data: toHex(log.data),
          index: toQuantity(index),
          position: toQuantity(position),
        })),
      }),
    ...(start.kind !== "STATICCALL" && { value: toQuantity(start.value) }),
  };
}
