/**
 * Builds a precompile from a table of methods, and handles what they have in common: ABI coding, selectors, gas, events
 * and errors. It also refuses calls with value, and writes in static or delegated calls.
 */

import {
  type Address,
  type BlockContext,
  type Bytes,
  concat,
  EvmError,
  fromHex,
  type Hash,
  type HostCall,
  type HostPrecompile,
  type HostState,
  keccak256,
  toHex,
} from "@coracle/evm";
import { MezoError } from "../errors.ts";
import { type AbiTypes, decodeValues, encodeValues, string, type ValuesOf } from "./abi.ts";
import { isActive, type Rule } from "./rules.ts";
import { type Slots, slotsIn } from "./storage.ts";

export interface MethodCall {
  readonly caller: Address;
  readonly block: BlockContext;
  /** The storage of the precompile's own address. */
  readonly slots: Slots;
  readonly state: HostState;
  emit<I extends AbiTypes, D extends AbiTypes>(
    event: PrecompileEvent<I, D>,
    ...values: [...ValuesOf<I>, ...ValuesOf<D>]
  ): void;
}

/** To refuse a call, `run` throws a MezoError. Its message is the revert reason, and all changes are undone. */
export interface Method<I extends AbiTypes = AbiTypes, O extends AbiTypes = AbiTypes> {
  readonly inputs: I;
  readonly outputs: O;
  /** Whether the method changes nothing, so that static and delegated calls may use it. */
  readonly isView: boolean;
  /** Until this rule is active, a call fails exactly as on a release without the method. */
  readonly rule?: Rule;
  /** Returns the gas for arguments of this size. */
  gas(argumentBytes: number): bigint;
  run(call: MethodCall, ...values: ValuesOf<I>): ValuesOf<O>;
}

export interface PrecompileEvent<I extends AbiTypes, D extends AbiTypes> {
  readonly topic: Hash;
  readonly indexed: I;
  readonly data: D;
}

/** The description of methods that their callers need. */
export type Interface = Readonly<Record<string, Pick<Method, "inputs" | "outputs">>>;

export interface Precompile<M extends Interface> {
  readonly address: Address;
  readonly methods: M;
  readonly run: HostPrecompile;
}

/** Mezod's prices, which are those of the Cosmos SDK's key-value stores. */
const readGas = (argumentBytes: number): bigint => 1000n + 3n * BigInt(argumentBytes);
const writeGas = (argumentBytes: number): bigint => 2000n + 30n * BigInt(argumentBytes);
/**
 * The price above is the same for a list of 5 and of 5,000. So a call that reads many slots pays this much per slot
 * instead, if that is more. It is Ethereum's price for a slot that was read before.
 */
const GAS_PER_READ = 100n;

type Run<I extends AbiTypes, O extends AbiTypes> = Method<I, O>["run"];

export const view = <const I extends AbiTypes, const O extends AbiTypes>(inputs: I, outputs: O, run: Run<I, O>) =>
  ({ inputs, outputs, isView: true, gas: readGas, run }) as const;

export const write = <const I extends AbiTypes, const O extends AbiTypes>(
  inputs: I,
  outputs: O,
  run: Run<I, O>,
  { gasFactor = 1n } = {},
) => ({ inputs, outputs, isView: false, gas: (size: number) => gasFactor * writeGas(size), run }) as const;

export const under = <M extends object>(rule: Rule, method: M): M => ({ ...method, rule });

const signatureOf = (name: string, types: AbiTypes): string => `${name}(${types.map((type) => type.name)})`;
const hashOf = (signature: string): Hash => keccak256(Buffer.from(signature));

/** Returns the 4 bytes with which a call of this method begins. */
export const selectorOf = (name: string, inputs: AbiTypes): Bytes => hashOf(signatureOf(name, inputs)).slice(0, 4);

export const event = <const I extends AbiTypes, const D extends AbiTypes>(
  name: string,
  indexed: I,
  data: D,
): PrecompileEvent<I, D> => ({ topic: hashOf(signatureOf(name, [...indexed, ...data])), indexed, data });

export function precompile<M extends Interface>(address: string, methods: M): Precompile<M> {
  const ownAddress = fromHex(address, 20);
  const bySelector = new Map(
    Object.entries(methods as unknown as Readonly<Record<string, Method>>).map(([name, method]) => [
      toHex(selectorOf(name, method.inputs)),
      { name, method },
    ]),
  );
  // A result of undefined makes the call fail, as when it is out of gas.
  const run: HostPrecompile = (host) => {
    const { input, gas } = host;
    const named = bySelector.get(toHex(input.subarray(0, 4)));
    const rule = named?.method.rule;
    const found = rule === undefined || isActive(host.state, rule, host.block.number) ? named : undefined;
    const price = found ? found.method.gas(input.length - 4) : writeGas(input.length);
    if (price > gas) return undefined;
    const meter = { used: 0n, limit: gas };
    const gasUsed = () => (meter.used > price ? meter.used : price);
    try {
      if (!found) throw new MezoError("invalid", `${address} has no such method`);
      checkCallContext(found.name, found.method, host);
      const values = decodeValues(found.method.inputs, input.subarray(4));
      const results = found.method.run(callOf(ownAddress, host, meter), ...values);
      return { output: encodeValues(found.method.outputs, results), gasUsed: gasUsed() };
    } catch (error) {
      // Any other error makes only this call fail. If it were thrown, no validator could make a block with this
      // transaction, and the chain would stop.
      if (!(error instanceof MezoError || error instanceof EvmError)) return undefined;
      return { output: reasonOf(error.message), gasUsed: gasUsed(), isReverted: true };
    }
  };
  return { address: ownAddress, methods, run };
}

/**
 * Refuses coins, because they would be lost. Refuses writes by static calls, and by delegated calls, because the caller
 * that they name may not know of them.
 */
function checkCallContext(name: string, { isView }: Method, { value, isStatic, isDelegated }: HostCall): void {
  if (value > 0n && !isDelegated) throw new MezoError("invalid", `${name} takes no BTC`);
  if (!isView && (isStatic || isDelegated))
    throw new MezoError("invalid", `${name} changes the state, which a static or delegated call may not`);
}

interface Meter {
  used: bigint;
  readonly limit: bigint;
}

function callOf(ownAddress: Address, { caller, block, state }: HostCall, meter: Meter): MethodCall {
  const { read, write } = slotsIn(state, ownAddress);
  const slots: Slots = {
    read(slot) {
      meter.used += GAS_PER_READ;
      // Stop early: the machine makes a call fail that used too much gas, whatever it returns.
      if (meter.used > meter.limit) throw new MezoError("invalid", "out of gas");
      return read(slot);
    },
    write,
  };
  return {
    caller,
    block,
    slots,
    state,
    emit({ topic, indexed, data }, ...values) {
      const topics = indexed.map((type, index) => type.encode(values[index]));
      const rest = values.slice(indexed.length) as unknown as ValuesOf<typeof data>;
      state.log({ address: ownAddress, topics: [topic, ...topics], data: encodeValues(data, rest) });
    },
  };
}

/**
 * Encodes a reason like Solidity's `revert("...")`. Contracts can read it, and copying it costs gas. So the texts of these
 * errors are rules of the chain: validators whose texts differ would disagree about blocks.
 */
export const reasonOf = (message: string): Bytes =>
  concat(selectorOf("Error", [string]), encodeValues([string], [message]));
