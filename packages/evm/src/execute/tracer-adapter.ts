import type { Core } from "../core/core.ts";
import type { CoreHost } from "../core/imports.ts";
import { reasons } from "../core/reasons.ts";
import type { Address, Bytes } from "../types.ts";
import { ExecutionAborted } from "./errors.ts";
import type { CallKind, Step, Tracer } from "./tracer.ts";

/** By opcode, 0xf0 to 0xff. */
const kinds: Readonly<Record<number, CallKind>> = {
  240: "CREATE",
  241: "CALL",
  242: "CALLCODE",
  244: "DELEGATECALL",
  245: "CREATE2",
  250: "STATICCALL",
  255: "SELFDESTRUCT",
};

const STEPS_BETWEEN_CHECKS = 1_024;

/** Translates the callbacks of the EVM in WebAssembly into calls of a tracer. */
export class TracerAdapter implements Omit<CoreHost, "precompile"> {
  core!: Core;
  tracer: Tracer | undefined;
  shouldAbort: (() => boolean) | undefined;
  /** For each open frame: the gas at its start, and the gas before its last step until that step's cost is reported. */
  readonly #frames: { gas: bigint; before: bigint | undefined }[] = [];
  #steps = 0;

  begin(tracer: Tracer | undefined, shouldAbort: (() => boolean) | undefined): void {
    this.tracer = tracer;
    this.shouldAbort = shouldAbort;
    this.#frames.length = 0;
    this.core.exports.setTraced(tracer ? 1 : 0);
    this.core.exports.watch(tracer?.step ? 2 : shouldAbort ? 1 : 0); // The levels of assembly/watch.ts.
    if (!tracer?.step) return;
    this.core.exports.reportAllOpcodes(tracer.opcodes ? 0 : 1);
    for (const opcode of tracer.opcodes ?? []) this.core.exports.reportOpcode(opcode);
  }

  readonly isTimeUp = (): number => (this.shouldAbort?.() ? 1 : 0);

  readonly enter: CoreHost["enter"] = (opcode, depth, call, gas, input, size, left) => {
    const { view } = this.core;
    this.#reportStepCost(left);
    this.#frames.push({ gas, before: undefined });
    this.tracer?.enter?.({
      kind: kinds[opcode]!,
      depth,
      from: view.readAddress(call),
      to: view.readAddress(call + 32),
      value: view.readWord(call + 64),
      gas,
      input: view.read(input, size),
    });
  };

  readonly exit: CoreHost["exit"] = (depth, gasLeft, output, size, reason) => {
    this.#reportStepCost(gasLeft);
    const frame = this.#frames.pop();
    const error = reasons[reason];
    this.tracer?.exit?.({
      depth,
      gasUsed: (frame?.gas ?? gasLeft) - gasLeft,
      output: this.core.view.read(output, size),
      ...(error && { error }),
    });
  };

  readonly step: CoreHost["step"] = (pc, opcode, depth, gas, sp, frame) => {
    const isUnwanted = this.tracer?.opcodes?.has(opcode) === false;
    // The interpreter checks the deadline once per million gas. Tracing is 100 times slower, so check here too.
    if ((isUnwanted || ++this.#steps % STEPS_BETWEEN_CHECKS === 0) && this.shouldAbort?.())
      throw new ExecutionAborted("The execution took too long and was ended; nothing changed");
    if (isUnwanted) return;
    this.#reportStepCost(gas);
    const openFrame = this.#frames.at(-1);
    if (openFrame) openFrame.before = gas;
    this.tracer?.step?.(new CurrentStep(this.core, pc, opcode, depth, gas, sp, frame));
  };

  /** Reports the cost of the last step, which is known only at the next event. */
  #reportStepCost(gas: bigint): void {
    const openFrame = this.#frames.at(-1);
    if (openFrame?.before === undefined) return;
    const cost = openFrame.before - gas;
    openFrame.before = undefined;
    this.tracer?.cost?.(cost);
  }
}

/** The offsets of these fields in assembly/frame.ts. */
const frameOffsets = { floor: 16, memory: 20, memorySize: 24, account: 32, returned: 48, returnedSize: 52 } as const;
const ACCOUNT_ADDRESS = 32;

class CurrentStep implements Step {
  readonly pc: number;
  readonly opcode: number;
  readonly depth: number;
  readonly gas: bigint;
  readonly #core: Core;
  readonly #sp: number;
  readonly #frame: number;

  constructor(core: Core, pc: number, opcode: number, depth: number, gas: bigint, sp: number, frame: number) {
    this.#core = core;
    this.pc = pc;
    this.opcode = opcode;
    this.depth = depth;
    this.gas = gas;
    this.#sp = sp;
    this.#frame = frame;
  }

  get stackSize(): number {
    return (this.#read("floor") - this.#sp) / 32;
  }

  stack(fromTop: number): bigint {
    return this.#limbs(this.#sp + fromTop * 32);
  }

  get memorySize(): number {
    return this.#read("memorySize");
  }

  memory(): Bytes {
    return this.#core.view.read(this.#read("memory"), this.memorySize);
  }

  returnData(): Bytes {
    return this.#core.view.read(this.#read("returned"), this.#read("returnedSize"));
  }

  get address(): Address {
    return this.#core.view.read(this.#read("account") + ACCOUNT_ADDRESS, 20).reverse();
  }

  get refund(): bigint {
    return this.#core.exports.refunded();
  }

  #read(field: keyof typeof frameOffsets): number {
    return this.#core.view.data.getUint32(this.#frame + frameOffsets[field], true);
  }

  /** Reads a word in the machine's own format, with the lowest limb first. */
  #limbs(from: number): bigint {
    const { data } = this.#core.view;
    const high = (data.getBigUint64(from + 24, true) << 64n) | data.getBigUint64(from + 16, true);
    return (high << 128n) | (data.getBigUint64(from + 8, true) << 64n) | data.getBigUint64(from, true);
  }
}
