/** The Ethereum hard fork with which a chain begins. `mezod rules schedule` brings later ones. */
import { commonContracts, type GenesisAllocation, systemContracts, toHex } from "@coracle/evm";
import type { Genesis, Hardfork } from "./types.ts";

export const hardforkOf = ({ app_state }: Genesis): Hardfork => app_state.evm.hardfork ?? "cancun";

/** Omits Cancun, the default, so that the file equals those of versions without this field. */
export function withHardfork(genesis: Genesis, hardfork: Hardfork | undefined): Genesis {
  if (hardfork === undefined || hardfork === hardforkOf(genesis)) return genesis;
  return { ...genesis, app_state: { ...genesis.app_state, evm: { ...genesis.app_state.evm, hardfork } } };
}

/** Returns the system contracts that each block calls under this hard fork. */
export function protocolContracts(hardfork: Hardfork): GenesisAllocation {
  const { history, withdrawalRequests, consolidationRequests } = systemContracts;
  const addresses = hardfork === "cancun" ? [] : [history, withdrawalRequests, consolidationRequests].map(toHex);
  return Object.fromEntries(Object.entries(commonContracts).filter(([address]) => addresses.includes(address)));
}
