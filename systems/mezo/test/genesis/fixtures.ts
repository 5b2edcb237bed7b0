/** The genesis file and the transactions of the tests' chains. */
import { signTransaction } from "@coracle/evm";
import { withAccount, withValidators } from "../../src/genesis/change.ts";
import { defaultGenesis } from "../../src/genesis/default.ts";
import { consensusKeyBech32, operatorBech32 } from "../../src/keys/bech32.ts";

export const CHAIN_ID = "mezo_31611-1";
export const ETHER = 10n ** 18n;

/** Each account has `balance`. A validator is its operator's address and its public key. */
export function testGenesis(accounts, balance, validators) {
  const funded = accounts.reduce(
    (genesis, account) => withAccount(genesis, account, { denom: "abtc", amount: String(balance) }),
    defaultGenesis(CHAIN_ID, new Date(0)),
  );
  return withValidators(
    funded,
    validators.map(([operator, publicKey], index) => ({
      operator_bech32: operatorBech32(operator),
      cons_pub_key_bech32: consensusKeyBech32(publicKey),
      description: { moniker: `v${index}`, identity: "", website: "", security_contact: "", details: "" },
    })),
  );
}

/** A transaction that is signed with `secret`. */
export function transactionOf({ secret }, nonce, fields) {
  const fees = { gasLimit: 1_000_000n, maxPriorityFeePerGas: 10n ** 9n, maxFeePerGas: 10n ** 10n };
  const defaults = { type: 2, chainId: 31_611n, value: 0n, data: new Uint8Array(), accessList: [], ...fees };
  return signTransaction({ ...defaults, nonce, ...fields }, secret);
}
