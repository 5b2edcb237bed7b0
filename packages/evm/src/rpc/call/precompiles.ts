/** Implements the state override `movePrecompileToAddress` of `eth_call` and `eth_simulateV1`. */
import { toHex } from "../../bytes/hex.ts";
import { toChecksumAddress } from "../../crypto/address.ts";
import type { MachineOptions } from "../../execute/machine.ts";
import type { ForkRules, Precompile } from "../../types.ts";
import { failed } from "../errors.ts";
import type { StateOverrides } from "./overrides.ts";

type Precompiles = ReadonlyMap<string, Precompile>;

export interface MovablePrecompiles {
  readonly options: MachineOptions;
  /** Applies overrides until the next call of this method. An overridden account is no longer a precompile. */
  move(overrides: StateOverrides, rules: ForkRules): void;
}

export function movablePrecompiles(options: MachineOptions): MovablePrecompiles {
  let moved: Precompiles | undefined;
  return {
    // Gas costs stay as on the chain: the original addresses stay warm, and new ones are cold.
    options: {
      ...options,
      precompiles: (rules) => moved ?? options.precompiles(rules),
      warm: (rules) => options.precompiles(rules).keys(),
    },
    move: (overrides, rules) => {
      moved = overrides.length === 0 ? undefined : moveAll(options.precompiles(rules), overrides);
    },
  };
}

const nameOf = (address: Uint8Array) => toHex(address).slice(2);

function moveAll(precompiles: Precompiles, overrides: StateOverrides): Precompiles {
  const result = new Map(precompiles);
  const overridden = new Set(overrides.map(([address]) => nameOf(address)));
  const sorted = overrides.toSorted(([a], [b]) => Buffer.compare(a, b));
  const destinations = new Set<string>();
  for (const [address, { movePrecompileToAddress: to }] of sorted) {
    const name = nameOf(address);
    if (destinations.has(name))
      throw failed(`account ${toChecksumAddress(address)} has already been overridden by a precompile`);
    const precompile = precompiles.get(name);
    if (to) {
      if (!precompile) throw failed(`account ${toChecksumAddress(address)} is not a precompile`);
      if (overridden.has(nameOf(to))) throw failed(`account ${toChecksumAddress(to)} is already overridden`);
      result.set(nameOf(to), precompile);
      destinations.add(nameOf(to));
    }
    result.delete(name);
  }
  return result;
}
