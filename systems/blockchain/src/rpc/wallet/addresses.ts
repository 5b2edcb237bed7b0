/** JSON-RPC methods for addresses and their labels. */

import type { Steps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import type { AddressType } from "../../wallet/types.ts";
import type { RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import { lazyList, lazyObject } from "../lazy.ts";
import { optional, param, withDefault } from "../method.ts";
import { coins } from "../views/numbers.ts";
import { typeOf } from "./address-type.ts";
import { canonicalAddress, slicedWalletMethod, walletMethod } from "./common.ts";

const addressType = optional(param.string("legacy, p2sh-segwit, bech32 or bech32m; by default the node's"));
const optionalTypeOf = (text: string | undefined, purpose?: "change"): AddressType | undefined =>
  text === undefined ? undefined : typeOf(text, purpose);
const address = param.string("an address");

/** Refuses `*`, as Bitcoin Core does: elsewhere it means all labels. */
export function labelOf(text: string): string {
  if (text === "*") throw new RpcError("walletInvalidLabel", "Invalid label name");
  return text;
}

/** The maximum size for `keypoolrefill`. Each address costs a key derivation at every start. */
const MAX_WATCHED = 100_000;
const PURPOSES: readonly string[] = ["", "send", "receive"];

function* labelsOf(wallet: Wallet, purpose = ""): Steps<readonly string[]> {
  if (!PURPOSES.includes(purpose))
    throw new RpcError(
      "invalidParameter",
      "Invalid 'purpose' argument, must be a known purpose string, typically 'send', or 'receive'.",
    );
  const found = (yield* wallet.labelled()).filter(({ isOwn }) => purpose === "" || isOwn === (purpose === "receive"));
  return [...new Set(found.map(({ label }) => label))].sort();
}

function* groupings(wallet: Wallet): Steps<unknown> {
  const labels = new Map((yield* wallet.labelled()).map((entry) => [entry.address, entry.label]));
  const balances = new Map<string | undefined, number>();
  for (const { address, value } of yield* wallet.trustedAmounts(0))
    balances.set(address, (balances.get(address) ?? 0) + value);
  return lazyList(yield* wallet.addressGroups(), (group) =>
    lazyList(group, (entry) => {
      const label = labels.get(entry);
      return [entry, coins(balances.get(entry) ?? 0), ...(label === undefined ? [] : [label])];
    }),
  );
}

export const addressMethods: readonly RpcMethod[] = [
  walletMethod(
    "getnewaddress",
    "a new receiving address",
    { label: withDefault(param.string("a label"), ""), address_type: addressType },
    (wallet, values) => wallet.newAddress({ label: labelOf(values.label), type: optionalTypeOf(values.address_type) }),
  ),
  walletMethod("getrawchangeaddress", "an address for change", { address_type: addressType }, (wallet, values) =>
    wallet.newChangeAddress(optionalTypeOf(values.address_type, "change")),
  ),
  walletMethod(
    "keypoolrefill",
    "extends the keypool: the addresses watched after the last used one",
    { newsize: withDefault(param.integer("how many"), 0) },
    async (wallet, values) => {
      if (values.newsize < 0 || values.newsize > MAX_WATCHED)
        throw new RpcError("invalidParameter", "Invalid parameter, expected valid size.");
      await wallet.extendLookAhead(values.newsize);
      return null;
    },
  ),
  walletMethod(
    "setlabel",
    "sets an address's label",
    { address, label: param.string("its label") },
    async (wallet, values, { chain }) => {
      const canonical = canonicalAddress(values.address, chain.network, "Invalid Bitcoin address");
      await wallet.setLabel(canonical, labelOf(values.label));
      return null;
    },
  ),
  slicedWalletMethod(
    "listlabels",
    "all labels",
    { purpose: optional(param.string("`receive` for own addresses, `send` for those of others")) },
    (wallet, values) => labelsOf(wallet, values.purpose),
  ),
  slicedWalletMethod(
    "getaddressesbylabel",
    "the addresses of a label",
    { label: param.string("a label") },
    function* (wallet, values) {
      const label = labelOf(values.label);
      const found = (yield* wallet.labelled()).filter((entry) => entry.label === label);
      if (found.length === 0) throw new RpcError("walletInvalidLabel", `No addresses with label ${label}`);
      return lazyObject(found, (entry) => [entry.address, { purpose: entry.isOwn ? "receive" : "send" }]);
    },
  ),
  slicedWalletMethod("listaddressgroupings", "addresses that the chain shows to have one owner", {}, groupings),
];
