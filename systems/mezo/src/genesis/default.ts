/** The genesis of a new chain: no validators, no user accounts, and the parameters of Mezo's public testnet. */

import { commonContracts, fromHex, keccak256, toHex } from "@coracle/evm";
import { accountBech32 } from "../keys/bech32.ts";
import { OWN_RULES } from "../precompiles/rules.ts";

/** BTC in units of 1e-18. */
export const DENOM = "abtc";

/** 0.001 BTC, which is also the smallest deposit. The sidecar pays Ethereum's fee for each withdrawal. */
export const MIN_WITHDRAWAL = 10n ** 15n;
/** @limit mezo: the gas of a block or a single transaction (`max_gas` in the genesis) | the transaction is refused */
const BLOCK_GAS = 10_000_000;

const ZERO_HASH = `0x${"0".repeat(64)}`;
const FORK_BLOCKS =
  "homestead dao_fork eip150 eip155 eip158 byzantium constantinople petersburg istanbul muir_glacier berlin london arrow_glacier gray_glacier merge_netsplit";

/** All forks are active from the first block on. */
const chainConfig = {
  ...Object.fromEntries(FORK_BLOCKS.split(" ").map((fork) => [`${fork}_block`, "0"])),
  dao_fork_support: true,
  eip150_hash: ZERO_HASH,
  shanghai_time: "0",
  cancun_time: "0",
};

/**
 * A contract that Foundry's scripts use for deployments and expect at this address on every chain. It must be in the
 * genesis: the transaction that normally creates it has no chain id, so nodes refuse it. mezod requires a contract in
 * two places of the file.
 */
const DEPLOYER = "0x4e59b44847b379578588920ca78fbf26c0b4956c";
const deployerCode = commonContracts[DEPLOYER]?.code ?? "0x";
const deployer = {
  account: {
    "@type": "/ethermint.types.v1.EthAccount",
    base_account: { address: accountBech32(fromHex(DEPLOYER)), pub_key: null, account_number: "0", sequence: "1" },
    code_hash: toHex(keccak256(fromHex(deployerCode))),
  },
  contract: { address: DEPLOYER, code: deployerCode.slice(2), storage: [] },
};

export const defaultGenesis = (chainId: string, time: Date) =>
  ({
    app_name: "mezod",
    genesis_time: time.toISOString(),
    chain_id: chainId,
    initial_height: 1,
    app_hash: null,
    app_state: {
      auth: {
        params: {
          max_memo_characters: "256",
          tx_sig_limit: "7",
          tx_size_cost_per_byte: "10",
          sig_verify_cost_ed25519: "590",
          sig_verify_cost_secp256k1: "1000",
        },
        accounts: [deployer.account],
      },
      authz: { authorization: [] },
      bank: {
        params: { send_enabled: [], default_send_enabled: true },
        balances: [],
        supply: [],
        denom_metadata: [],
        send_enabled: [],
      },
      bridge: { params: {} },
      crisis: { constant_fee: { denom: DENOM, amount: "1000" } },
      evm: {
        accounts: [deployer.contract],
        rules: OWN_RULES,
        params: {
          evm_denom: DENOM,
          enable_create: true,
          enable_call: true,
          extra_eips: [],
          chain_config: chainConfig,
          allow_unprotected_txs: false,
        },
      },
      feemarket: {
        params: {
          no_base_fee: false,
          base_fee_change_denominator: 8,
          elasticity_multiplier: 2,
          enable_height: "0",
          base_fee: "1000000000",
          min_gas_price: "0.000000000000000000",
          min_gas_multiplier: "0.500000000000000000",
        },
        block_gas: "0",
      },
      poa: { params: { max_validators: 150 }, owner: "", validators: [] },
      upgrade: {},
    },
    consensus: {
      params: {
        block: { max_bytes: "22020096", max_gas: String(BLOCK_GAS) },
        evidence: { max_age_num_blocks: "100000", max_age_duration: "172800000000000", max_bytes: "1048576" },
        validator: { pub_key_types: ["ed25519"] },
        version: { app: "0" },
        abci: { vote_extensions_enable_height: "1" },
      },
    },
  }) as const;
