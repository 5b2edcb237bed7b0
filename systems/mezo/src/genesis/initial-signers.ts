import { toHex } from "@coracle/evm";
import { operatorAddress } from "../keys/bech32.ts";
import type { Genesis } from "./types.ts";

/**
 * Returns the accounts that have the bridge privilege in the genesis, in lower-case hex. The contract begins with them.
 */
export const initialSignersOf = ({ app_state: { poa } }: Genesis): readonly string[] =>
  (poa.privilege_assignments ?? []).map(({ operator_bech32 }) => toHex(operatorAddress(operator_bech32)));
