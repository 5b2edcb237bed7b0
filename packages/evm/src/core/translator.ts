/**
 * The JIT's policy: decides which contracts are translated to WebAssembly and when, and limits the time for it.
 *
 * The interpreter pays for each instruction, however simple. So the paths that a contract with much gas has taken are
 * translated. Both share their memory and can hand over at any jump, so the interpreter runs the rest, and serves
 * tracers. All validators must get the same result, so the larger instructions are the same code for both.
 *
 * When gas runs out, translated code may stop before a read that the interpreter still does. So whoever records what a
 * block reads, as for a witness, must set `translate: false`.
 */
import { setImmediate as turn } from "node:timers/promises";
import type { Contract, Rule } from "../translate/contract.ts";
import { type Translation, type TranslationLimits, translate } from "../translate/module.ts";
import { compile, compileNow, type Module, start } from "../wasm/module.ts";
import type { Core } from "./core.ts";

export interface TranslateOptions {
  /** How much gas a contract uses in the interpreter before it is translated. 0: before it first runs. */
  readonly afterGas: bigint;
}

const limits: TranslationLimits = { maxInstructions: 300, maxFunctions: 4_000, maxBytes: 4 << 20 };
/** The total size of one machine's modules. Beyond it all are dropped, and hot contracts are translated again. */
const MAX_BYTES = 32 << 20;
/** How long a translation may block its thread before it yields. */
const SLICE_MS = 1;
/**
 * Only code paths that the interpreter has seen are translated, so a contract is retranslated as new paths become hot.
 * The gas threshold doubles each time, up to `MAX_TRANSLATIONS` times.
 */
const BACK_OFF_FACTOR = 2n;
const MAX_TRANSLATIONS = 6;
const NEVER = (1n << 63n) - 1n;

interface TranslatedCode {
  readonly functions: number;
  readonly entries: readonly number[];
  readonly times: number;
}

interface Job {
  readonly hash: string;
  readonly contract: Contract;
  readonly entries: readonly number[];
  readonly fork: number;
}

export class Translator {
  readonly #core: Core;
  readonly #afterGas: bigint;
  readonly #translated = new Map<string, TranslatedCode>();
  readonly #untranslatable = new Set<string>();
  readonly #waiting: Job[] = [];
  #isWorking = false;
  /** The number of functions in the core's table. Its first entry is empty. */
  #functionCount = 0;
  #totalBytes = 0;
  #fork = 0;

  constructor(core: Core, { afterGas }: TranslateOptions) {
    this.#core = core;
    this.#afterGas = afterGas;
    core.exports.setHotAfter(afterGas);
  }

  /** Drops all translations if the fork changes, because they contain its gas prices. */
  useFork(fork: number): void {
    if (fork !== this.#fork) this.#detachAll();
    this.#fork = fork;
  }

  /** Called with a pointer to a hot `Code` (assembly/code.ts). Returns the gas to interpret until the next call. */
  onHot(code: number): bigint {
    const job = this.#jobFor(code);
    const known = this.#translated.get(job.hash);
    if (this.#untranslatable.has(job.hash)) return NEVER;
    if (known) this.#attach(code, known);
    if (this.#afterGas === 0n) {
      if (!known) this.#translateNow(job);
      return NEVER;
    }
    const times = known?.times ?? 0;
    if (times < MAX_TRANSLATIONS) {
      this.#waiting.push(job);
      if (!this.#isWorking) void this.#runJobs();
    }
    return times + 1 < MAX_TRANSLATIONS ? this.#afterGas * BACK_OFF_FACTOR ** BigInt(times + 1) : NEVER;
  }

  /** Copies everything that the translation needs, because the machine continues to run in the meantime. */
  #jobFor(code: number): Job {
    const { view, layout } = this.#core;
    const field = (offset: number) => view.data.getUint32(code + offset, true);
    const size = field(layout.codeSize);
    const bytes = view.read(field(layout.codeBytes), size);
    // For each code offset: 1 if it is a valid jump target, plus 2 if the interpreter has been there.
    const targets = new Uint16Array(view.read(field(layout.codeJumpTable), size * 2).buffer);
    const isEager = this.#afterGas === 0n;
    const isSeen = (at: number) => isEager || ((targets[at] ?? 0) & 2) !== 0;
    const contract: Contract = {
      code: bytes,
      rules: this.#rules(),
      isJumpable: (at) => ((targets[at] ?? 0) & 1) !== 0,
      isSeen,
    };
    // The core stores words with the lowest byte first.
    const hash = Buffer.from(view.read(code + layout.codeHash, 32).reverse()).toString("hex");
    return { hash, contract, entries: entriesOf(contract, isEager), fork: this.#fork };
  }

  /** Decodes the interpreter's opcode table (assembly/rules.ts). An odd stack size marks an invalid opcode. */
  #rules(): readonly (Rule | undefined)[] {
    const { view, layout } = this.#core;
    return Array.from({ length: 256 }, (_, opcode) => {
      const at = layout.rowsAt + opcode * 8;
      const takes = view.data.getUint16(at, true);
      return takes & 1 ? undefined : { takes: takes / 32, gas: view.data.getUint32(at + 4, true) };
    });
  }

  #translateNow(job: Job): void {
    const steps = translate(job.contract, job.entries, this.#core.layout, limits);
    let step = steps.next();
    while (!step.done) step = steps.next();
    if (step.value) this.#install(job, step.value, compileNow(step.value.bytes));
    else this.#untranslatable.add(job.hash);
  }

  /** Runs the queued jobs in order, yielding to the event loop. */
  async #runJobs(): Promise<void> {
    this.#isWorking = true;
    for (let job = this.#waiting.shift(); job; job = this.#waiting.shift()) {
      // If a translation fails, the interpreter still runs the contract.
      if (!(await this.#runJob(job).catch(() => false))) this.#untranslatable.add(job.hash);
    }
    this.#isWorking = false;
  }

  /** Returns false if the contract exceeded a limit. */
  async #runJob(job: Job): Promise<boolean> {
    const translation = await this.#translateInSlices(job);
    if (!translation) return false;
    const module = await compile(translation.bytes);
    if (job.fork === this.#fork) this.#install(job, translation, module);
    return true;
  }

  async #translateInSlices(job: Job): Promise<Translation | undefined> {
    const steps = translate(job.contract, job.entries, this.#core.layout, limits);
    for (;;) {
      await turn(undefined, { ref: false });
      const end = performance.now() + SLICE_MS;
      while (performance.now() < end) {
        const step = steps.next();
        if (step.done) return step.value;
      }
    }
  }

  #install({ hash }: Job, { bytes, entries }: Translation, module: Module): void {
    if (this.#totalBytes + bytes.length > MAX_BYTES) this.#detachAll();
    this.#totalBytes += bytes.length;
    const { exports } = this.#core;
    const first = this.#functionCount + 1;
    this.#functionCount += entries.length;
    if (exports.table.length <= this.#functionCount) exports.table.grow(this.#functionCount + 1 - exports.table.length);
    start(module, { core: { ...exports, firstFunction: first } });
    const times = (this.#translated.get(hash)?.times ?? 0) + 1;
    // Function numbers start at 1, because 0 means none.
    const translated = { functions: first - 1, entries, times };
    this.#translated.set(hash, translated);
    const code = this.#core.findCode(hash);
    if (code !== 0) this.#attach(code, translated);
  }

  /** Writes each function's number above the two flag bits of its offset, where the interpreter finds it. */
  #attach(code: number, { functions, entries }: TranslatedCode): void {
    const { exports, view, layout } = this.#core;
    exports.detach(code);
    const targets = view.data.getUint32(code + layout.codeJumpTable, true);
    view.data.setUint32(code + layout.codeFunctions, functions, true);
    for (const [index, at] of entries.entries()) {
      const target = targets + at * 2;
      view.data.setUint16(target, view.data.getUint16(target, true) | ((index + 1) << 2), true);
    }
  }

  #detachAll(): void {
    const { exports, view, layout } = this.#core;
    for (const hash of this.#translated.keys()) {
      const code = this.#core.findCode(hash);
      if (code === 0) continue;
      exports.detach(code);
      view.data.setBigInt64(code + layout.codeHotAfter, this.#afterGas, true);
    }
    for (let index = 1; index <= this.#functionCount; index++) exports.table.set(index, null);
    this.#translated.clear();
    this.#functionCount = 0;
    this.#totalBytes = 0;
  }
}

/** The offsets where functions begin: 0 and the targets that the interpreter has reached, or with `isEager` all. */
function entriesOf({ code, isJumpable, isSeen }: Contract, isEager: boolean): readonly number[] {
  const entries = new Set([0]);
  for (let at = 0; at < code.length;) {
    const opcode = code[at] as number;
    const next = at + (opcode >= 0x60 && opcode < 0x80 ? opcode - 0x5e : 1); // Skip the data of a PUSH.
    if (isEager ? isJumpable(at) : isSeen(at)) entries.add(at);
    // Execution can also resume after a JUMPI (0x57), and after a call or creation (0xf0 to 0xfa, except RETURN).
    if (isEager && (opcode === 0x57 || (opcode >= 0xf0 && opcode !== 0xf3 && opcode < 0xfd))) entries.add(next);
    at = next;
  }
  return [...entries].filter((at) => at < code.length);
}
