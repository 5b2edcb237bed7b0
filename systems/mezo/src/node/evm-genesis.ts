/** Derives the EVM chain's genesis, in geth's format, and its options from mezod's genesis file. */

import { type Genesis as EvmGenesis, type GenesisAccount, type GenesisAllocation, toHex } from "@coracle/evm";
import { precompileAccounts } from "../genesis/allocation.ts";
import { evmChainId } from "../genesis/chain-id.ts";
import { hardforkOf, protocolContracts } from "../genesis/hardfork.ts";
import type { AppState, Genesis } from "../genesis/types.ts";
import { addressOf } from "../keys/bech32.ts";
import { machine } from "../precompiles/precompiles.ts";
import { ON_CHAIN_RULES } from "../precompiles/rules.ts";

/** Geth's names of the forks by height. All of them are active from the first block on. */
const FORKS =
  "homestead eip150 eip155 eip158 byzantium constantinople petersburg istanbul muirGlacier berlin london arrowGlacier grayGlacier";
const hexOf = (value: bigint | string): string => `0x${BigInt(value).toString(16)}`;

/**
 * Converts the genesis to geth's format. It contains all accounts and their coins, so files that differ in these begin
 * different chains.
 */
export function evmGenesis(genesis: Genesis): EvmGenesis {
  const { chain_id, genesis_time, app_state, consensus } = genesis;
  const hardfork = hardforkOf(genesis);
  return {
    config: {
      chainId: hexOf(evmChainId(chain_id)),
      ...Object.fromEntries(FORKS.split(" ").map((name) => [`${name}Block`, 0])),
      shanghaiTime: 0,
      cancunTime: 0,
      ...(hardfork !== "cancun" && { pragueTime: 0 }),
      ...(hardfork === "osaka" && { osakaTime: 0 }),
      terminalTotalDifficulty: 0,
      onChainRules: ON_CHAIN_RULES,
    },
    // Prague and Osaka would have the same first block, and a node could not notice that it has the wrong rules.
    ...(hardfork !== "cancun" && { extraData: toHex(Buffer.from(hardfork)) }),
    difficulty: "0x0",
    gasLimit: hexOf(gasLimitOf(consensus.params.block.max_gas)),
    baseFeePerGas: hexOf(app_state.feemarket.params.base_fee),
    timestamp: hexOf(BigInt(Math.floor(Date.parse(genesis_time) / 1000))),
    ...(app_state.evm.state
      ? { alloc: {}, state: app_state.evm.state, number: app_state.evm.state.height }
      : { alloc: { ...protocolContracts(hardfork), ...accountsOf(app_state), ...precompileAccounts(genesis) } }),
  };
}

/** Combines the three places where mezod stores accounts: nonces, coins, and contracts. */
function accountsOf({ auth, bank, evm }: AppState): GenesisAllocation {
  const accounts: Record<string, GenesisAccount> = {};
  const add = (address: string, part: GenesisAccount): void => {
    const name = toHex(addressOf(address));
    accounts[name] = { ...accounts[name], ...part };
  };
  for (const { address, coins } of bank.balances)
    add(address, { balance: hexOf(coins.reduce((sum, { amount }) => sum + BigInt(amount), 0n)) });
  for (const { base_account: account } of auth.accounts)
    if (account.sequence !== "0") add(account.address, { nonce: account.sequence });
  for (const { address, code = "", storage = [] } of evm.accounts ?? [])
    if (code || storage.length > 0)
      add(address, { code: `0x${code}`, storage: Object.fromEntries(storage.map(({ key, value }) => [key, value])) });
  return accounts;
}

/**
 * Options for `openChain`. They describe what is special about this chain's blocks. Two thirds of the validators have
 * agreed on each, so each is final at once.
 */
export const chainOptions = (genesis: Genesis) =>
  ({ genesis: evmGenesis(genesis), machine, hasSystemTransactions: true, finalityDistance: 0n }) as const;

/** In mezod "-1" means no limit, but an EVM block needs one. */
const gasLimitOf = (max: string): bigint => (max === "-1" ? 30_000_000n : BigInt(max));
