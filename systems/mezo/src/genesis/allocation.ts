/** Creates the accounts of the precompiles for a chain's first state. */

import { activationSlots, type GenesisAllocation, toHex } from "@coracle/evm";
import { addressOf, consensusKey, operatorAddress } from "../keys/bech32.ts";
import { addresses } from "../precompiles/addresses.ts";
import { BridgeState } from "../precompiles/assets-bridge/state.ts";
import { supplyOf } from "../precompiles/btc.ts";
import { RULE_NAMES } from "../precompiles/rules.ts";
import { NewSlots } from "../precompiles/storage.ts";
import { privileges, ValidatorPoolState } from "../precompiles/validator-pool/state.ts";
import { sumOf } from "./change.ts";
import type { Genesis } from "./types.ts";

/** Solidity checks that an address has code before it calls it. This byte is never executed; it would fail. */
const CODE = "0xfe";

export function precompileAccounts({ app_state: { bank, bridge, evm, poa } }: Genesis): GenesisAllocation {
  const btc = new NewSlots();
  supplyOf(btc).number = sumOf(bank.balances);
  const slots: Readonly<Record<string, NewSlots>> = {
    [addresses.btc]: btc,
    [addresses.validatorPool]: validatorPoolSlots(poa),
    [addresses.assetsBridge]: bridgeSlots(bridge),
    [addresses.upgrade]: ruleSlots(evm.rules),
  };
  return Object.fromEntries(
    Object.values(addresses).map((address) => [address, { code: CODE, storage: storageOf(slots[address]) }]),
  );
}

const storageOf = (slots: NewSlots | undefined): Readonly<Record<string, string>> =>
  Object.fromEntries(slots?.written.map(([slot, word]) => [toHex(slot), toHex(word)]) ?? []);

function ruleSlots(rules: readonly string[] = []): NewSlots {
  const slots = new NewSlots();
  const activations = new Map(rules.map((name) => [RULE_NAMES.indexOf(name), 1n]));
  for (const { key, value } of activationSlots(new Map(), activations)) slots.write(key, value);
  return slots;
}

function bridgeSlots(bridge: Genesis["app_state"]["bridge"]): NewSlots {
  const slots = new NewSlots();
  const state = new BridgeState(slots);
  const [min] = bridge.token_min_bridge_out_amounts ?? [];
  const [max] = bridge.current_outflow_limits ?? [];
  if (bridge.source_btc_token) state.sourceToken.bytes = addressOf(bridge.source_btc_token);
  state.lastDeposit.number = BigInt(bridge.assets_locked_sequence_tip ?? 0);
  if (bridge.assets_unlocked_sequence_tip) state.sequenceOffset.number = BigInt(bridge.assets_unlocked_sequence_tip);
  for (const recipient of bridge.refused_recipients ?? []) state.refusedRecipients.add(addressOf(recipient));
  state.minWithdrawal.number = BigInt(min?.amount ?? 0);
  state.withdrawalLimit.number = BigInt(max?.limit ?? 0);
  return slots;
}

function validatorPoolSlots(poa: Genesis["app_state"]["poa"]): NewSlots {
  const slots = new NewSlots();
  const validatorPool = new ValidatorPoolState(slots);
  validatorPool.owner.bytes = addressOf(poa.owner);
  validatorPool.maxValidators.number = BigInt(poa.params.max_validators);
  for (const { operator_bech32, cons_pub_key_bech32, description } of poa.validators) {
    const { security_contact: securityContact, ...texts } = description;
    const candidate = {
      operator: operatorAddress(operator_bech32),
      publicKey: consensusKey(cons_pub_key_bech32),
      description: { ...texts, securityContact },
    };
    // Treat the first validators as if each had already made a block, so that they count as working.
    validatorPool.join(candidate, 1n);
  }
  for (const { operator_bech32, privilege } of poa.privilege_assignments ?? [])
    for (const [id, name] of privileges)
      if (name === privilege) validatorPool.privileged(id).add(operatorAddress(operator_bech32));
  return slots;
}
