/** Finds all mistakes in a genesis file before a chain starts with it. */

import { listMistakes, MezoError, messageOf } from "../errors.ts";
import { accountBech32, addressOf, consensusKey, operatorAddress } from "../keys/bech32.ts";
import { addresses } from "../precompiles/addresses.ts";
import { OWN_RULES } from "../precompiles/rules.ts";
import { evmChainId } from "./chain-id.ts";
import { sumOf } from "./change.ts";
import { DENOM } from "./default.ts";
import { type Genesis, HARDFORKS } from "./types.ts";

type Check = (value: unknown) => boolean;
const isText: Check = (value) => typeof value === "string";
const isDigits: Check = (value) => typeof value === "string" && /^\d{1,78}$/.test(value);
const isSequence: Check = (value) => typeof value === "string" && /^\d{1,18}$/.test(value);
const isChainId: Check = (value) => typeof value === "string" && /^[1-9]\d{0,14}$/.test(value);
const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) > 0;
const isList: Check = Array.isArray;
const isAddress: Check = (value) => typeof value === "string" && /^0x[0-9a-f]{40}$/i.test(value);
const isBtc: Check = (value) => String(value).toLowerCase() === addresses.btc;
/** mezod writes an empty string or null for missing values. */
const isOptional =
  (check: Check): Check =>
  (value) =>
    value === undefined || value === null || value === "" || check(value);

/** The required value at each path. `*` stands for every item of a list. */
const SHAPE: Readonly<Record<string, readonly [Check, string]>> = {
  chain_id: [isText, "a text"],
  genesis_time: [(value) => isText(value) && !Number.isNaN(Date.parse(value as string)), "a time"],
  "app_state.auth.accounts": [isList, "a list"],
  "app_state.auth.accounts.*.base_account.address": [isText, "a text"],
  "app_state.bank.balances": [isList, "a list"],
  "app_state.bank.balances.*.address": [isText, "a text"],
  "app_state.bank.balances.*.coins": [isList, "a list"],
  "app_state.bank.balances.*.coins.*.denom": [(value) => value === DENOM, DENOM],
  "app_state.bank.balances.*.coins.*.amount": [isDigits, "digits in quotes"],
  "app_state.bank.supply": [isList, "a list"],
  "app_state.bank.supply.*.amount": [isDigits, "digits in quotes"],
  "app_state.bridge": [(value) => typeof value === "object" && value !== null, "an object"],
  "app_state.bridge.source_btc_token": [isOptional(isAddress), "an address, 0x and 40 digits"],
  "app_state.bridge.source_chain_id": [isOptional(isChainId), "at most 15 digits in quotes"],
  "app_state.bridge.paused_revision": [isOptional(isSequence), "at most 18 digits in quotes"],
  "app_state.bridge.assets_locked_sequence_tip": [isOptional(isDigits), "digits in quotes"],
  "app_state.bridge.assets_unlocked_sequence_tip": [isOptional(isSequence), "at most 18 digits in quotes"],
  "app_state.bridge.token_min_bridge_out_amounts": [isOptional(isList), "a list"],
  "app_state.bridge.token_min_bridge_out_amounts.*.token": [isBtc, addresses.btc],
  "app_state.bridge.token_min_bridge_out_amounts.*.amount": [isDigits, "digits in quotes"],
  "app_state.bridge.refused_recipients": [(value) => value === undefined || isList(value), "a list"],
  "app_state.bridge.refused_recipients.*": [isAddress, "an address, 0x and 40 digits"],
  "app_state.bridge.current_outflow_limits": [isOptional(isList), "a list"],
  "app_state.bridge.current_outflow_limits.*.token": [isBtc, addresses.btc],
  "app_state.bridge.current_outflow_limits.*.limit": [isDigits, "digits in quotes"],
  "app_state.evm.params.evm_denom": [(value) => value === DENOM, DENOM],
  "app_state.evm.hardfork": [
    (value) => value === undefined || HARDFORKS.some((name) => name === value),
    `one of ${HARDFORKS.join(", ")}`,
  ],
  "app_state.evm.rules": [(value) => value === undefined || isList(value), "a list"],
  "app_state.evm.rules.*": [
    (value) => OWN_RULES.some((name) => name === value),
    `a rule of this version: ${OWN_RULES.join(", ")}`,
  ],
  "app_state.feemarket.params.base_fee": [isDigits, "digits in quotes"],
  "app_state.feemarket.params.elasticity_multiplier": [isCount, "a whole number above 0"],
  "app_state.feemarket.params.base_fee_change_denominator": [isCount, "a whole number above 0"],
  "app_state.poa.params.max_validators": [isCount, "a whole number above 0"],
  "app_state.poa.owner": [isText, "a text"],
  "app_state.poa.validators": [isList, "a list"],
  "app_state.poa.validators.*.operator_bech32": [isText, "a text"],
  "app_state.poa.validators.*.cons_pub_key_bech32": [isText, "a text"],
  "app_state.poa.validators.*.description.moniker": [isText, "a text"],
  "app_state.poa.privilege_assignments": [(value) => value === undefined || isList(value), "a list"],
  "app_state.poa.privilege_assignments.*.operator_bech32": [isText, "a text"],
  "app_state.poa.privilege_assignments.*.privilege": [(value) => value === "bridge", "bridge"],
  "consensus.params.block.max_bytes": [isDigits, "digits in quotes"],
  "consensus.params.block.max_gas": [(value) => value === "-1" || isDigits(value), "digits in quotes"],
  "consensus.params.abci.vote_extensions_enable_height": [isDigits, "digits in quotes"],
};

/** What is read besides, and may be missing. */
const UNCHECKED_PATHS = [
  "initial_height",
  "app_state.auth.accounts.*.base_account.sequence",
  ...["state", "accounts", "accounts.*.code", "accounts.*.storage"].map((path) => `app_state.evm.${path}`),
];

/** Returns the value as a genesis if it has the right structure. Throws MezoError `invalid` with a list of mistakes. */
export function genesisOf(value: unknown, path: string): Genesis {
  refuse(
    Object.entries(SHAPE).flatMap(([path, [check, expected]]) =>
      valuesAt(value, path.split(".")).flatMap(([at, found]) => (check(found) ? [] : [`${at} must be ${expected}`])),
    ),
    path,
  );
  return value as Genesis;
}

/** Throws MezoError `invalid` if a chain can't start with this genesis. */
export function validate(genesis: Genesis, path: string): void {
  const { auth, bank, poa } = genesis.app_state;
  const accounts = auth.accounts.map(({ base_account: { address } }) => address);
  const operators = poa.validators.map((validator) => validator.operator_bech32);
  const keys = poa.validators.map((validator) => validator.cons_pub_key_bech32);
  const owners = new Set(accounts);
  const supply = bank.supply.reduce((sum, { amount }) => sum + BigInt(amount), 0n);
  refuse(
    [
      ...problemsThrownBy(() => evmChainId(genesis.chain_id)),
      ...accounts.flatMap((name) => problemsThrownBy(() => addressOf(name))),
      ...operators.flatMap((name) => problemsThrownBy(() => operatorAddress(name))),
      ...keys.flatMap((name) => problemsThrownBy(() => consensusKey(name))),
      ...problemsThrownBy(() => addressOf(poa.owner)).map(
        () => "app_state.poa.owner must be an account: it lets validators join and leave",
      ),
      ...duplicates(accounts, "account"),
      ...duplicates(operators, "operator"),
      ...duplicates(keys, "consensus key"),
      ...bank.balances
        .filter(({ address }) => !owners.has(address))
        .map(({ address }) => `${address} has coins and no account`),
      ...(bank.supply.length > 0 && supply !== sumOf(bank.balances)
        ? ["app_state.bank.supply is not the sum of the balances"]
        : []),
      ...(poa.privilege_assignments ?? [])
        .filter(({ operator_bech32 }) => !operators.includes(operator_bech32))
        .map(({ operator_bech32 }) => `${operator_bech32} has a privilege and is not a validator`),
      ...(keys.length === 0 ? ["There are no validators: mezod genesis collect-genvals adds them"] : []),
      ...(keys.length > poa.params.max_validators
        ? [`There are more than ${poa.params.max_validators} validators`]
        : []),
    ],
    path,
  );
}

/**
 * Throws MezoError `invalid` if an address has two balances: it would get only the last, while the supply counts both.
 * Not part of `validate`, because a chain that began with such a genesis must still start.
 */
export function refuseDuplicateBalances(genesis: Genesis, path: string): void {
  const holders = genesis.app_state.bank.balances.map(({ address }) => accountBech32(addressOf(address)));
  refuse(duplicates(holders, "balance of"), path);
}

/** Throws MezoError `invalid` for a key that its letter case would hide. A node that has blocks already starts anyway. */
export function refuseMisspelledKeys(genesis: Genesis, path: string): void {
  refuse(misspelledKeys(genesis), path);
}

export function misspelledKeys(genesis: Genesis): readonly string[] {
  const lettersOf = (key: string) => key.toLowerCase().replaceAll("_", "");
  return [...Object.keys(SHAPE), ...UNCHECKED_PATHS].flatMap((known) => {
    const parts = known.split(".");
    const name = parts.pop() as string;
    return valuesAt(genesis, parts).flatMap(([at, parent]) =>
      Object.keys(parent ?? {})
        .filter((key) => key !== name && lettersOf(key) === lettersOf(name))
        .map((key) => `${at && `${at}.`}${key} must be spelled ${name}, or removed if a chain has begun with it`),
    );
  });
}

function refuse(mistakes: readonly string[], path: string): void {
  if (mistakes.length > 0) throw new MezoError("invalid", `${path} is not a valid genesis:${listMistakes(mistakes)}`);
}

/** Returns all values at a path with their full names. If the path does not exist, returns a single undefined value. */
function valuesAt(
  value: unknown,
  [part, ...rest]: readonly string[],
  at = "",
): readonly (readonly [string, unknown])[] {
  if (part === undefined) return [[at.slice(1), value]];
  if (part === "*")
    return isList(value) ? (value as unknown[]).flatMap((item, index) => valuesAt(item, rest, `${at}[${index}]`)) : [];
  const next =
    typeof value === "object" && value !== null ? (value as Readonly<Record<string, unknown>>)[part] : undefined;
  return valuesAt(next, rest, `${at}.${part}`);
}

function problemsThrownBy(action: () => unknown): readonly string[] {
  try {
    action();
    return [];
  } catch (error) {
    return [messageOf(error)];
  }
}

function duplicates(names: readonly string[], noun: string): readonly string[] {
  const seen = new Set<string>();
  return names.filter((name) => seen.has(name) || !seen.add(name)).map((name) => `The ${noun} ${name} is there twice`);
}
