/**
 * @format mezo: The genesis file
 * mezod's format, with further fields in `app_state`.
 * @since 0.1.0: `evm.hardfork`, and in a new genesis `bridge.refused_recipients`. Older releases can't join such a
 * chain.
 * @since 0.2.0: `evm.rules` in a new genesis. Older releases compute a different first block, and can't join the chain.
 * @since 0.2.0: `bridge.paused_revision`. Older releases ignore it, and so don't pause withdrawals after a restore.
 */
import type { ExportedState } from "@coracle/evm";

/** The parts of a genesis file that this program reads or writes. All others are kept unchanged. */
export interface Genesis {
  readonly genesis_time: string;
  readonly chain_id: string;
  /** Above 1 if the chain was restored from a backup. `app_hash` is then the previous block's hash, in hex. */
  readonly initial_height?: number | string;
  readonly app_hash?: string | null;
  readonly app_state: AppState;
  readonly consensus: {
    readonly params: ConsensusParams;
    /** The first validators in CometBFT's format. Left out if they are those of `poa`. */
    readonly validators?: readonly Voter[];
  };
}

/** Oldest first. */
export const HARDFORKS = ["cancun", "prague", "osaka"] as const;
export type Hardfork = (typeof HARDFORKS)[number];

export interface Voter {
  readonly pub_key: { readonly type: string; readonly value: string };
  readonly power: string;
}

export interface AppState {
  readonly auth: { readonly accounts: readonly GenesisAccount[] };
  readonly bank: { readonly balances: readonly Balance[]; readonly supply: readonly Coin[] };
  readonly bridge: BridgeGenesis;
  readonly evm: {
    readonly params: { readonly evm_denom: string };
    /**
     * Default: Cancun. mezod does not have this. The times in its `chain_config` have no effect here, and can't get
     * one: chains with such files have run under Cancun's rules.
     */
    readonly hardfork?: Hardfork;
    /** Those of mezo's own rules that hold from the first block. `mezod rules schedule` adds others later. */
    readonly rules?: readonly string[];
    /** Contracts, in the format of mezod's export. */
    readonly accounts?: readonly EvmAccount[];
    /** All accounts of an earlier chain; see `mezod export`. */
    readonly state?: ExportedState & { readonly height: number };
  };
  readonly feemarket: { readonly params: FeeParams };
  readonly poa: {
    readonly params: { readonly max_validators: number };
    readonly owner: string;
    readonly validators: readonly GenesisValidator[];
    /** mezod leaves this out if there are none. */
    readonly privilege_assignments?: readonly PrivilegeAssignment[];
  };
}

export interface EvmAccount {
  readonly address: string;
  /** In hex without 0x, as in mezod. */
  readonly code?: string;
  readonly storage?: readonly { readonly key: string; readonly value: string }[];
}

/** The names are mezod's. Missing values are 0. */
export interface BridgeGenesis {
  readonly params: object;
  /** Address of the tBTC contract on Ethereum. Without it, no BTC can be withdrawn to Ethereum. */
  readonly source_btc_token?: string;
  /** The id of Ethereum's chain, in digits. mezod does not have this. Default: the chain that a node meets first. */
  readonly source_chain_id?: string;
  /** The revision whose first block pauses withdrawals, in digits. mezod does not have this. */
  readonly paused_revision?: string;
  /** Sequence number of the last deposit on Ethereum that predates this chain. */
  readonly assets_locked_sequence_tip?: string;
  /** Sequence number of the last withdrawal that predates this chain. */
  readonly assets_unlocked_sequence_tip?: string;
  /** `token` is the address of the BTC precompile. */
  readonly token_min_bridge_out_amounts?: readonly { readonly token: string; readonly amount: string }[];
  /** Addresses on Ethereum to which nothing can be withdrawn, such as the token's. mezod does not have this. */
  readonly refused_recipients?: readonly string[];
  /** How much may be withdrawn within 25,000 blocks. */
  readonly current_outflow_limits?: readonly { readonly token: string; readonly limit: string }[];
}

export interface PrivilegeAssignment {
  readonly operator_bech32: string;
  /** Always `bridge`. */
  readonly privilege: string;
}

export interface GenesisAccount {
  readonly "@type": string;
  readonly base_account: {
    readonly address: string;
    readonly pub_key: null;
    readonly account_number: string;
    readonly sequence: string;
  };
  readonly code_hash: string;
}

/** `amount` is a string of digits, because it can exceed 2^53. */
export interface Coin {
  readonly denom: string;
  readonly amount: string;
}

export interface Balance {
  readonly address: string;
  readonly coins: readonly Coin[];
}

export interface FeeParams {
  readonly base_fee: string;
  readonly elasticity_multiplier: number;
  readonly base_fee_change_denominator: number;
}

export interface GenesisValidator {
  readonly operator_bech32: string;
  readonly cons_pub_key_bech32: string;
  readonly description: Description;
}

export interface Description {
  readonly moniker: string;
  readonly identity: string;
  readonly website: string;
  readonly security_contact: string;
  readonly details: string;
}

export interface ConsensusParams {
  readonly block: { readonly max_bytes: string; readonly max_gas: string };
  readonly validator: { readonly pub_key_types: readonly string[] };
  readonly abci: { readonly vote_extensions_enable_height: string };
}
