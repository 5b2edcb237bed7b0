/** Functions that build a chain's genesis from an empty one. Each returns a changed copy. */
import { EMPTY_CODE_HASH, toHex } from "@coracle/evm";
import { hex } from "@scure/base";
import { MezoError } from "../errors.ts";
import { accountBech32, addressOf, operatorAddress } from "../keys/bech32.ts";
import { DENOM } from "./default.ts";
import type { AppState, Coin, Genesis, GenesisValidator } from "./types.ts";

/** Parses an amount such as `1000abtc`. Throws MezoError `usage`. */
export function coinOf(text: string): Coin {
  const [, amount, denom] = /^([1-9]\d{0,77})([a-z]+)$/.exec(text.trim()) ?? [];
  if (amount !== undefined && denom === DENOM) return { denom, amount };
  throw new MezoError(
    "usage",
    `Expected an amount such as 1000000000000000000${DENOM} (1 BTC), and got ${text.slice(0, 100)}.`,
  );
}

/** Adds an account that owns `coin`. Throws MezoError `exists` if the account already exists. */
export function withAccount<G extends Genesis>(genesis: G, address: Uint8Array, coin: Coin): G {
  const { auth, bank } = genesis.app_state;
  const name = accountBech32(address);
  const isSameAccount = ({ base_account: { address: other } }: AppState["auth"]["accounts"][number]): boolean =>
    hex.encode(addressOf(other)) === hex.encode(address);
  if (auth.accounts.some(isSameAccount))
    throw new MezoError("exists", `${name} already has an account in this genesis.`);
  const account = {
    "@type": "/ethermint.types.v1.EthAccount",
    base_account: { address: name, pub_key: null, account_number: String(auth.accounts.length), sequence: "0" },
    code_hash: toHex(EMPTY_CODE_HASH),
  };
  const balances = [...bank.balances, { address: name, coins: [coin] }];
  return withState(genesis, {
    auth: { ...auth, accounts: [...auth.accounts, account] },
    bank: { ...bank, balances, supply: [{ denom: DENOM, amount: String(sumOf(balances)) }] },
  });
}

export const sumOf = (balances: AppState["bank"]["balances"]): bigint =>
  balances.flatMap(({ coins }) => coins).reduce((sum, { amount }) => sum + BigInt(amount), 0n);

/**
 * Replaces the validators. All new ones get the bridge privilege. If ValidatorPool has no owner yet, the first
 * validator's operator becomes the owner.
 */
export function withValidators<G extends Genesis>(genesis: G, validators: readonly GenesisValidator[]): G {
  const { poa } = genesis.app_state;
  const [first] = validators;
  const owner = poa.owner || (first ? accountBech32(operatorAddress(first.operator_bech32)) : "");
  const privileges = validators.map(({ operator_bech32 }) => ({ operator_bech32, privilege: "bridge" }));
  return withState(genesis, { poa: { ...poa, validators, owner, privilege_assignments: privileges } });
}

const withState = <G extends Genesis>(genesis: G, changes: Partial<AppState>): G => ({
  ...genesis,
  app_state: { ...genesis.app_state, ...changes },
});
