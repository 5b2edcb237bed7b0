import { toHex } from "../../bytes/hex.ts";
import { toWord } from "../../bytes/integers.ts";
import type { FrameEnd, Step } from "../../execute/tracer.ts";
import type { TransactionResult } from "../../types.ts";
import type { ResponseBudget } from "../budget.ts";
import { opcodeName, opcodes } from "./opcodes.ts";
import type { TraceRecorder, TracerFactory } from "./tracers.ts";

interface Entry {
  readonly pc: number;
  readonly op: string;
  readonly gas: number;
  gasCost: number;
  readonly depth: number;
  error?: string;
  readonly stack?: readonly string[];
  readonly returnData?: string;
  readonly memory?: readonly string[];
  storage?: Readonly<Record<string, string>>;
  readonly refund?: number;
}

interface Options {
  readonly disableStack: boolean;
  readonly disableStorage: boolean;
  readonly enableMemory: boolean;
  readonly enableReturnData: boolean;
  /** The number of characters after which no more instructions are recorded. 0 means no limit. */
  readonly limit: number;
}

/** Geth shows an error at an instruction only if it kept the instruction from starting. */
const errorsBeforeExecution: ReadonlySet<string> = new Set(["out of gas", "stack underflow", "stack limit reached"]);

/** Records every instruction. This is the default tracer of `debug_traceTransaction`. */
export const structTracer: TracerFactory = (_, config, budget) =>
  new StructTracer(budget, {
    disableStack: config.disableStack === true,
    disableStorage: config.disableStorage === true,
    enableMemory: config.enableMemory === true,
    enableReturnData: config.enableReturnData === true,
    limit: typeof config.limit === "number" ? config.limit : 0,
  });

class StructTracer implements TraceRecorder {
  readonly #budget: ResponseBudget;
  readonly #options: Options;
  readonly #entries: string[] = [];
  #size = 0;
  /** The last instruction. It is written later, because its cost and the value it read are known only afterwards. */
  #pendingEntry: Entry | undefined;
  #pendingSload: { readonly address: string; readonly key: string } | undefined;
  /** The slots that each contract was seen to read or write. */
  readonly #storage = new Map<string, Record<string, string>>();

  constructor(budget: ResponseBudget, options: Options) {
    this.#budget = budget;
    this.#options = options;
  }

  step(step: Step): void {
    if (this.#pendingSload)
      this.#recordSlot(this.#pendingSload.address, this.#pendingSload.key, toHex(toWord(step.stack(0))));
    this.#flushEntry();
    if (this.#options.limit > 0 && this.#size > this.#options.limit) return;
    this.#pendingEntry = this.#entryOf(step);
    if (!this.#options.disableStorage) this.#watchStorage(step);
  }

  cost(gas: bigint): void {
    if (this.#pendingEntry) this.#pendingEntry.gasCost = Number(gas);
  }

  exit({ depth, error = "" }: FrameEnd): void {
    if (this.#pendingEntry?.depth === depth + 1 && errorsBeforeExecution.has(error)) this.#pendingEntry.error = error;
    this.#flushEntry();
  }

  result({ gasUsed, error, output }: TransactionResult): string {
    this.#flushEntry();
    const hasOutput = error === undefined || error === "execution reverted";
    const head = { gas: Number(gasUsed), failed: error !== undefined, returnValue: hasOutput ? toHex(output) : "0x" };
    return `${JSON.stringify(head).slice(0, -1)},"structLogs":[${this.#entries.join(",")}]}`;
  }

  #entryOf(step: Step): Entry {
    const { disableStack, enableMemory, enableReturnData } = this.#options;
    const returnData = enableReturnData ? step.returnData() : undefined;
    return {
      pc: step.pc,
      op: opcodeName(step.opcode),
      gas: Number(step.gas),
      gasCost: 0,
      depth: step.depth + 1,
      ...(!disableStack && { stack: stackOf(step) }),
      ...(returnData && returnData.length > 0 && { returnData: toHex(returnData) }),
      ...(enableMemory && step.memorySize > 0 && { memory: wordsOf(step.memory()) }),
      ...(step.refund > 0n && { refund: Number(step.refund) }),
    };
  }

  #watchStorage(step: Step): void {
    const address = toHex(step.address);
    if (step.opcode === opcodes.sload && step.stackSize >= 1)
      this.#pendingSload = { address, key: toHex(toWord(step.stack(0))) };
    if (step.opcode === opcodes.sstore && step.stackSize >= 2)
      this.#recordSlot(address, toHex(toWord(step.stack(0))), toHex(toWord(step.stack(1))));
  }

  #recordSlot(address: string, key: string, value: string): void {
    const slots = this.#storage.get(address) ?? {};
    slots[key] = value;
    this.#storage.set(address, slots);
    if (this.#pendingEntry) this.#pendingEntry.storage = { ...slots };
    this.#pendingSload = undefined;
  }

  #flushEntry(): void {
    if (!this.#pendingEntry) return;
    const text = JSON.stringify(this.#pendingEntry);
    this.#pendingEntry = undefined;
    this.#pendingSload = undefined;
    this.#size += text.length;
    this.#budget.spend(text.length + 1);
    this.#entries.push(text);
  }
}

const stackOf = (step: Step): string[] =>
  Array.from({ length: step.stackSize }, (_, i) => `0x${step.stack(step.stackSize - 1 - i).toString(16)}`);

function wordsOf(memory: Uint8Array): string[] {
  const digits = Buffer.from(memory.buffer, memory.byteOffset, memory.length).toString("hex");
  return Array.from(
    { length: Math.ceil(digits.length / 64) },
    (_, i) => `0x${digits.slice(i * 64, i * 64 + 64).padEnd(64, "0")}`,
  );
}
