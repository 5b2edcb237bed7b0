/** Implements `Machine`, the executor of transactions and calls, on the EVM in WebAssembly. */
import { EMPTY } from "../bytes/bytes.ts";
import { toInteger } from "../bytes/integers.ts";
import { Core } from "../core/core.ts";
import type { PrecompileCall } from "../core/imports.ts";
import type { TranslateOptions } from "../core/translator.ts";
import type {
  Account,
  Address,
  BlockContext,
  Bytes,
  Executable,
  ForkRules,
  HostPrecompile,
  HostState,
  Precompile,
  StateReader,
  TransactionResult,
} from "../types.ts";
import { ExecutionAborted } from "./errors.ts";
import type { AccountOverride, CallOptions, Machine, MachineOptions, Message, TransactOptions } from "./machine.ts";
import { TracerAdapter } from "./tracer-adapter.ts";
import { addBalance, transact } from "./transact.ts";
import { validate } from "./validate.ts";

/** EIP-4788. */
const SYSTEM_ADDRESS = Uint8Array.from(Buffer.from("fffffffffffffffffffffffffffffffffffffffe", "hex"));
const SYSTEM_GAS = 30_000_000n;
/** The state cache is cleared once read-only calls have used this much gas, which bounds it to some megabytes. */
const MAX_CACHED_CALL_GAS = 10_000_000n;

/** Creates a machine. Call `begin` before using it. */
export const createMachine = (options: MachineOptions): Machine => new WasmMachine(options);

class WasmMachine implements Machine {
  readonly #options: MachineOptions;
  readonly #core: Core;
  readonly #tracerAdapter = new TracerAdapter();
  #block!: BlockContext;
  #rules!: ForkRules;
  #reader: StateReader | undefined;
  /** The gas of the calls that share the state cache since `beginCalls`. Undefined once anything else has run. */
  #callGas: bigint | undefined;
  #precompiles: ReadonlyMap<string, Precompile> = new Map();
  #gasLeft = 0n;
  /** The block's remaining gas at each checkpoint. The journal is kept as long as there is one. */
  readonly #checkpoints = new Map<number, bigint>();

  constructor(options: MachineOptions) {
    this.#options = options;
    const { enter, exit, step, isTimeUp } = this.#tracerAdapter;
    const host = { enter, exit, step, isTimeUp, precompile: (call: PrecompileCall) => this.#runPrecompile(call) };
    this.#core = new Core(host, translateOptions(options.translate));
    this.#tracerAdapter.core = this.#core;
  }

  get startCalls() {
    return this.#options.startCalls;
  }

  begin(block: BlockContext, rules: ForkRules, reader: StateReader): void {
    const precompiles = this.#options.precompiles(rules);
    const hasSamePrecompiles = rules === this.#rules && precompiles === this.#precompiles;
    this.#block = block;
    this.#rules = rules;
    this.#precompiles = precompiles;
    this.#reader = reader;
    this.#callGas = undefined;
    this.#gasLeft = block.gasLimit;
    this.#checkpoints.clear();
    this.#core.begin(block, rules, reader, hasSamePrecompiles ? undefined : this.#addressFlagsOf(rules));
  }

  beginCalls(block: BlockContext, rules: ForkRules, reader: StateReader): void {
    const isSameState = block === this.#block && rules === this.#rules && reader === this.#reader;
    const isCacheUsable = this.#callGas !== undefined && this.#callGas < MAX_CACHED_CALL_GAS;
    if (isSameState && isCacheUsable && this.#options.precompiles(rules) === this.#precompiles) return;
    this.begin(block, rules, reader);
    this.#callGas = 0n;
  }

  /** Returns flags by address, for `Core.begin`: 1 if a precompile runs there, plus 2 if the account starts warm. */
  #addressFlagsOf(rules: ForkRules): ReadonlyMap<string, number> {
    const { warm, hostPrecompiles = new Map<string, HostPrecompile>() } = this.#options;
    const running = [...this.#precompiles.keys(), ...hostPrecompiles.keys()];
    const flags = new Map(running.map((address) => [address, 1]));
    for (const address of [...(warm?.(rules) ?? this.#precompiles.keys()), ...hostPrecompiles.keys()])
      flags.set(address, (flags.get(address) ?? 0) | 2);
    return flags;
  }

  transact(transaction: Executable, options: TransactOptions = {}): TransactionResult {
    const result = this.#atomically(options, () => {
      this.#validate(transaction, this.#gasLeft, options.unchecked);
      return transact(this.#core, transaction, this.#block, this.#rules);
    });
    this.#gasLeft -= result.gasUsed;
    return result;
  }

  call(message: Message, options: CallOptions = {}): TransactionResult {
    const callGas = this.#callGas;
    const outerCheckpoints = this.#checkpoints.size;
    const journalPosition = this.checkpoint();
    const { baseFee, blobBaseFee } = this.#block;
    const gasPrice = message.gasPrice ?? 0n;
    // A call without a gas price runs without fees, or contracts could see a price below the base fee.
    const isFree = gasPrice === 0n && (baseFee > 0n || blobBaseFee > 0n);
    const block = isFree ? { ...this.#block, baseFee: 0n, blobBaseFee: 0n } : this.#block;
    try {
      for (const override of options.overrides ?? []) this.#override(override);
      const transaction = this.#unsigned(message, gasPrice);
      if (isFree) this.#core.setEnvironment(0x48, 0n); // BASEFEE
      const result = this.#atomically(options, () => {
        this.#validate(transaction, message.gasLimit, skippedChecks);
        return transact(this.#core, transaction, block, this.#rules);
      });
      if (callGas !== undefined) this.#callGas = callGas + result.gasUsed;
      return result;
    } finally {
      if (isFree) this.#core.setEnvironment(0x48, baseFee);
      this.revert(journalPosition);
      // If nothing has changed since the caller's last checkpoint, both have the same id, and it must be kept.
      if (this.#checkpoints.size > outerCheckpoints) this.#checkpoints.delete(journalPosition);
    }
  }

  systemCall(to: Address, data: Bytes, options: Pick<TransactOptions, "shouldAbort"> = {}): TransactionResult {
    return this.#atomically(options, () => {
      const core = this.#core;
      core.setEnvironment(0x32, toInteger(SYSTEM_ADDRESS)); // ORIGIN
      core.setEnvironment(0x3a, 0n); // GASPRICE
      const execution = { from: SYSTEM_ADDRESS, to, value: 0n, data, gas: SYSTEM_GAS };
      const { gasLeft, error, output } = core.execute(execution);
      core.exports.endTransaction();
      const gasUsed = SYSTEM_GAS - gasLeft;
      return { status: error ? 0 : 1, gasUsed, gasRefunded: 0n, logs: core.logs(), output, ...(error && { error }) };
    });
  }

  account(address: Address): Account | undefined {
    return this.#core.account(address);
  }

  addBalance(address: Address, amount: bigint): void {
    this.#callGas = undefined;
    this.#core.exports.beginTransaction(this.#checkpoints.size > 0 ? 1 : 0);
    addBalance(this.#core, address, amount);
    this.#core.exports.endTransaction();
  }

  setAccount(account: AccountOverride): void {
    this.#atomically({}, () => {
      this.#override(account);
      this.#core.exports.endTransaction();
    });
  }

  lostBalance(): bigint {
    return this.#core.lostBalance();
  }

  changes() {
    return this.#core.changes();
  }

  checkpoint(): number {
    // Without an earlier checkpoint the old journal is not needed any more, so start a new one.
    if (this.#checkpoints.size === 0) this.#core.exports.beginTransaction(0);
    const journalPosition = this.#core.exports.journalPosition();
    this.#checkpoints.set(journalPosition, this.#gasLeft);
    return journalPosition;
  }

  revert(checkpoint: number): void {
    this.#core.exports.undoTo(checkpoint);
    this.#gasLeft = this.#checkpoints.get(checkpoint) ?? this.#gasLeft;
    for (const later of this.#checkpoints.keys()) if (later > checkpoint) this.#checkpoints.delete(later);
  }

  /** Runs `work` as a separate transaction, and undoes its changes if it throws. */
  #atomically<T>({ tracer, shouldAbort }: TransactOptions, work: () => T): T {
    const { exports } = this.#core;
    this.#callGas = undefined;
    exports.beginTransaction(this.#checkpoints.size > 0 ? 1 : 0);
    const journalPosition = exports.journalPosition();
    this.#tracerAdapter.begin(tracer, shouldAbort);
    try {
      const result = work();
      if (exports.wasAborted())
        throw new ExecutionAborted("The execution took too long and was ended; nothing changed");
      return result;
    } catch (error) {
      exports.undoTo(journalPosition);
      throw error;
    }
  }

  #validate(transaction: Executable, gasLeft: bigint, unchecked: TransactOptions["unchecked"] = {}): void {
    const account = this.#core.account(transaction.sender);
    const code = this.#core.code.bind(this.#core);
    const { allowsContractSenders = false } = this.#options;
    validate(transaction, {
      block: this.#block,
      rules: this.#rules,
      gasLeft,
      account,
      code,
      unchecked,
      allowsContractSenders,
    });
  }

  #unsigned(message: Message, gasPrice: bigint): Executable {
    const { from, to, gasLimit, value = 0n, data = EMPTY, accessList = [] } = message;
    const { blobVersionedHashes, authorizationList } = message;
    // The nonce is not checked here, so any value will do.
    const payload = { sender: from, nonce: 0n, gasLimit, to, value, data, accessList };
    const plain = { ...payload, maxFeePerGas: gasPrice, maxPriorityFeePerGas: gasPrice };
    // Most calls are plain, and copying the object takes time even if nothing is added.
    if (!blobVersionedHashes && !authorizationList) return plain;
    return {
      ...plain,
      ...(blobVersionedHashes && { blobVersionedHashes }),
      ...(authorizationList && { authorizationList }),
    };
  }

  #override({ address, balance, nonce, code, state, stateDiff }: AccountOverride): void {
    if (balance !== undefined) this.#core.setBalance(address, balance);
    if (nonce !== undefined) this.#core.setNonce(address, nonce);
    if (code) this.#core.setCode(address, code);
    if (state) this.#core.clearStorage(address);
    for (const { key, value } of state ?? stateDiff ?? []) this.#core.setStorage(address, key, value);
  }

  #runPrecompile(call: PrecompileCall) {
    const name = Buffer.from(call.address).toString("hex");
    const hostPrecompile = this.#options.hostPrecompiles?.get(name);
    if (hostPrecompile) {
      const { caller, value } = call;
      return refuseWrites(() =>
        hostPrecompile({ ...call, caller, value, block: this.#block, state: this.#stateFor(call) }),
      );
    }
    return this.#precompiles.get(name)?.(call.input, call.gas);
  }

  #stateFor({ isStatic, isDelegated }: PrecompileCall): HostState {
    const core = this.#core;
    const ifWritable =
      <A extends readonly unknown[]>(write: (...values: A) => void) =>
      (...values: A) => {
        if (isStatic || isDelegated)
          throw new ForbiddenWrite("A static or delegated call changes nothing: check both before you write");
        write(...values);
      };
    return {
      account: (address) => core.account(address),
      storage: (address, key) => core.storage(address, key),
      setBalance: ifWritable((address, balance) => core.setBalance(address, balance)),
      setStorage: ifWritable((address, key, value) => core.setStorage(address, key, value)),
      log: ifWritable((log) => core.log(log)),
    };
  }
}

const skippedChecks = { code: true, nonce: true, fee: true } as const;

/** By default a contract is translated after 100 million gas, which takes about 0.1 s to interpret. */
const translateOptions = (given: MachineOptions["translate"] = true): TranslateOptions | undefined =>
  given === true ? { afterGas: 100_000_000n } : given || undefined;

class ForbiddenWrite extends Error {
  override readonly name = "ForbiddenWrite";
}

/** A precompile that writes where writes are forbidden fails, as a contract would. */
function refuseWrites<T>(run: () => T): T | undefined {
  try {
    return run();
  } catch (error) {
    if (error instanceof ForbiddenWrite) return undefined;
    throw error;
  }
}
