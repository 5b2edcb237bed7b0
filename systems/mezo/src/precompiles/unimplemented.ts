/**
 * Mezod's precompiles that this program does not have. They must fail explicitly, because a call to an address without
 * code would succeed and do nothing.
 */
import { type Address, fromHex, type HostPrecompile } from "@coracle/evm";
import { addresses } from "./addresses.ts";
import { reasonOf } from "./precompile.ts";

const names = {
  mezo: "the MEZO token",
  priceOracle: "the price oracle",
} as const;

export const unimplemented = (name: string): ReturnType<HostPrecompile> => ({
  gasUsed: 0n,
  output: reasonOf(`This chain does not have ${name} of mezod.`),
  isReverted: true,
});

export const unimplementedPrecompiles: readonly { readonly address: Address; readonly run: HostPrecompile }[] =
  Object.entries(names).map(([address, name]) => ({
    address: fromHex(addresses[address as keyof typeof names]),
    run: () => unimplemented(name),
  }));
