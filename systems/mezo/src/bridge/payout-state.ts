/** Reads the contract's payouts, signers and balance in one `eth_call`, which runs contracts/BridgeReader.sol. */
import { fromHex, toHex } from "@coracle/evm";
import { address, array, decodeValues, encodeValues, uint256 } from "../precompiles/abi.ts";
import { BridgeReader } from "./contracts.ts";
import { type ContractState, UNPAID } from "./payout-chain.ts";
import type { StateQuery } from "./pruned-states.ts";

/** What contracts/BridgeReader.sol returns. */
const READER_RESULT_TYPES = [
  uint256,
  address,
  uint256,
  uint256,
  uint256,
  uint256,
  array(address),
  array(uint256),
] as const;

/** The answer is undefined before the deployment. See `PayoutChain.readContractState` for the arguments. */
export const payoutsQuery = (
  request: (method: string, params: readonly unknown[]) => Promise<unknown>,
  contract: string,
  numbers: readonly bigint[],
  candidateSigners: readonly string[] = [],
): StateQuery<ContractState | undefined> => ({
  async read(block) {
    const bridge = fromHex(contract);
    const candidates = candidateSigners.map((account) => fromHex(account));
    const values = encodeValues([address, array(uint256), array(address)], [bridge, numbers, candidates]);
    const data = BridgeReader.bytecode + toHex(values).slice(2);
    const answer = fromHex(String(await request("eth_call", [{ data }, block])));
    if (answer.length === 0) return undefined;
    const [chainId, token, mezoChainId, tbtcBalance, threshold, lastHandoverTime, signerAddresses, payouts] =
      decodeValues(READER_RESULT_TYPES, answer);
    // The reader returns the zero address in place of a candidate that is not a signer.
    const signers = signerAddresses.filter((account) => account.some(Boolean)).map((account) => toHex(account));
    return {
      payoutContract: { chainId, token, bridge, mezoChainId: mezoChainId || undefined },
      tbtcBalance,
      signers: { accounts: signers.sort(), threshold: Number(threshold), asOf: lastHandoverTime },
      payouts,
    };
  },
  undo: (state, { inflow, paid, hasHandover }) =>
    state && {
      ...state,
      tbtcBalance: state.tbtcBalance - inflow,
      payouts: numbers.map((number, index) => (paid.has(number) ? UNPAID : (state.payouts[index] ?? UNPAID))),
      hasLaterSigners: hasHandover,
    },
});
