/**
 * The chain that a rollup begins with: a genesis file in geth's format, with mojave's own settings in `config.mojave`.
 */

import { developmentGenesis, type Genesis, type GenesisAllocation, keccak256, parseGenesis, toHex } from "@coracle/evm";
import { readText } from "@coracle/kube/text";
import { WITHDRAWALS_ADDRESS, withWithdrawals } from "../bridge/withdrawals.ts";
import { MojaveError, messageOf } from "../errors.ts";
import { ON_CHAIN_RULES } from "../rules/rules.ts";

export interface Network {
  readonly genesis: Genesis;
  readonly chainId: bigint;
  /**
   * Coins that the first leader gives to the sequencers' account, so that people can try things. Only test networks
   * have them.
   */
  readonly testCoins: bigint;
}

interface OwnConfig {
  readonly testCoins?: number;
  /** Adds the contract for withdrawals. It changes the genesis block, so a rollup can't get it later. */
  readonly withdrawals?: boolean;
}

const accountsOf = ({ alloc = {} }: Genesis) => alloc as GenesisAllocation;

/** Whether the genesis has coins that no deposit has brought. A state from another chain counts as having some. */
export const hasGenesisCoins = ({ genesis }: Network): boolean =>
  genesis.state !== undefined || Object.values(accountsOf(genesis)).some(({ balance = 0 }) => BigInt(balance) > 0n);

export const hasWithdrawals = ({ genesis }: Network): boolean =>
  genesis.state !== undefined ||
  Object.entries(accountsOf(genesis)).some(
    ([address, { code = "0x" }]) =>
      toHex(WITHDRAWALS_ADDRESS).endsWith(address.toLowerCase().slice(-40)) && code !== "0x",
  );

const TESTNET_CHAIN_ID = 1729n;
const GAS_LIMIT = 150_000_000n;

/** Lets blocks schedule rules. The genesis block stays the same. */
const withRules = (genesis: Genesis): Genesis => ({
  ...genesis,
  config: { ...genesis.config, onChainRules: ON_CHAIN_RULES },
});

function builtIn(chainId: bigint, fork: "prague" | "osaka"): Genesis {
  const genesis = developmentGenesis({ chainId, accounts: [], balance: 0n, gasLimit: GAS_LIMIT, timestamp: 0n, fork });
  // The two forks would have the same first block, and a node could not notice that it has the wrong rules.
  return withWithdrawals(fork === "prague" ? genesis : { ...genesis, mixHash: toHex(keccak256(Buffer.from(fork))) });
}

/**
 * Reads `testnet`, a file, or `chain:ID`: the rules of `testnet` with another id, and without coins. Both names may end
 * in `:osaka`, for those rules instead of Prague's. Rejects with `config`.
 */
export async function readNetwork(nameOrFile = "testnet"): Promise<Network> {
  const [name, id, fork] = /^(?:testnet|chain:([1-9]\d{0,14}))(?::(prague|osaka))?$/.exec(nameOrFile) ?? [];
  if (name) {
    const chainId = id ? BigInt(id) : TESTNET_CHAIN_ID;
    return {
      genesis: withRules(builtIn(chainId, fork === "osaka" ? fork : "prague")),
      chainId,
      testCoins: id ? 0n : 1_000_000n,
    };
  }
  try {
    const given = withRules(parseGenesis(await readText(nameOrFile), { mojave: ["testCoins", "withdrawals"] }));
    const { chainId, mojave } = given.config as { chainId: string | number; mojave?: OwnConfig };
    if (typeof (mojave?.withdrawals ?? false) !== "boolean")
      throw new MojaveError(
        "config",
        "config.mojave.withdrawals must be true or false, without quotes. It has counted as false so far",
      );
    const genesis = mojave?.withdrawals === true ? withWithdrawals(given) : given;
    return { genesis, chainId: BigInt(chainId), testCoins: BigInt(mojave?.testCoins ?? 0) };
  } catch (error) {
    throw new MojaveError(
      "config",
      `The network ${nameOrFile} can't be read: ${messageOf(error)}. Give --network a genesis file, chain:ID, or the name testnet; these two may end in :osaka.`,
      { cause: error },
    );
  }
}
