/** The rules of Ethereum that a chain follows from its first block on. They never change. */
import { commonContracts, type GenesisAllocation, systemContracts, toHex } from "@coracle/evm";
import type { Genesis, Hardfork } from "./types.ts";

export const hardforkOf = ({ app_state }: Genesis): Hardfork => app_state.evm.hardfork ?? "cancun";

/** Leaves Cancun unnamed, as it is in the files of programs that know no other rules. */
export function withHardfork(genesis: Genesis, hardfork: Hardfork | undefined): Genesis {
  if (hardfork === undefined || hardfork === hardforkOf(genesis)) return genesis;
  return { ...genesis, app_state: { ...genesis.app_state, evm: { ...genesis.app_state.evm, hardfork } } };
}

/** Returns the contracts that each block calls under these rules. */
export function protocolContracts(hardfork: Hardfork): GenesisAllocation {
  const { history, withdrawalRequests, consolidationRequests } = systemContracts;
  const wanted = hardfork === "cancun" ? [] : [history, withdrawalRequests, consolidationRequests].map(toHex);
  return Object.fromEntries(Object.entries(commonContracts).filter(([address]) => wanted.includes(address)));
}
