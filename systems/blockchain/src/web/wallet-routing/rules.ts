/** Decides which webserver pod stores the wallet that a request is about. */

import type { Wallets } from "../../wallet/api.ts";
import { DEFAULT_WALLET } from "../../wallet/wallets.ts";
import type { Webservers } from "./webservers.ts";

/** How to find the pod that answers a route. Each name is a key of `rules`. */
export type OwnerRule = "named" | "new" | "default" | "payer" | "address" | "all" | "events";

export interface WalletRequest {
  readonly params: { name?: string; readonly address?: string } | undefined;
  readonly query: { readonly wallet?: string } | undefined;
  readonly body: { readonly from_address?: string } | undefined;
}

type Rule = (
  request: WalletRequest,
  /** This webserver's own wallets. If the request is about one of them, it answers itself. */
  wallets: Pick<Wallets, "get" | "loaded" | "names">,
  ownerOf: (address: string) => Promise<string | undefined>,
) => "here" | "default-owner" | { readonly pod: string } | Promise<"here" | "default-owner" | { readonly pod: string }>;

/** `webserver-1:savings`: a name that is the same at every webserver. No wallet's own name has a colon. */
export const qualified = (pod: string, name: string): string => `${pod}:${name}`;

export function partsOf(id: string): { readonly pod: string | undefined; readonly name: string } {
  const colon = id.indexOf(":");
  return colon < 0 ? { pod: undefined, name: id } : { pod: id.slice(0, colon), name: id.slice(colon + 1) };
}

/** Removes the `POD:` prefix from the wallet's id in a URL, since an owner of an older version accepts only names. */
export const urlAtOwner = (url: string, id: string): string =>
  url.replace(/(\/wallets\/)[^/?]+/, `$1${encodeURIComponent(partsOf(id).name)}`);

const named = (id: string, wallets: Pick<Wallets, "get">): ReturnType<Rule> => {
  const { pod, name } = partsOf(id);
  if (pod !== undefined) return { pod };
  return wallets.get(name) ? "here" : "default-owner";
};
const owns = (wallets: Pick<Wallets, "loaded">, address = ""): boolean =>
  wallets.loaded().some((wallet) => wallet.address(address) !== undefined);
const hereIfAnyWallet: Rule = (_, wallets) => (wallets.loaded().length > 0 ? "here" : "default-owner");

const rules: Readonly<Record<OwnerRule, Rule>> = {
  named: ({ params }, wallets) => named(params?.name ?? "", wallets),
  new: () => "default-owner",
  default: (_, wallets) => (wallets.names().includes(DEFAULT_WALLET) ? "here" : "default-owner"),
  payer: async ({ body }, wallets, ownerOf) => {
    const from = body?.from_address ?? "";
    if (owns(wallets, from)) return "here";
    const pod = await ownerOf(from);
    return pod === undefined ? "default-owner" : { pod };
  },
  address: ({ params }, wallets) => (owns(wallets, params?.address) ? "here" : "default-owner"),
  all: hereIfAnyWallet,
  events: (request, wallets, ownerOf) =>
    request.query?.wallet === undefined
      ? hereIfAnyWallet(request, wallets, ownerOf)
      : named(request.query.wallet, wallets),
};

/** Resolves with the name of the pod that must answer. */
export async function ownerPodOf(
  ownerRule: OwnerRule,
  request: WalletRequest,
  { self, defaultOwner }: Pick<Webservers, "self" | "defaultOwner">,
  wallets: Pick<Wallets, "get" | "loaded" | "names">,
  ownerOf: (address: string) => Promise<string | undefined>,
): Promise<string> {
  const found = await rules[ownerRule](request, wallets, ownerOf);
  return found === "here" ? self : found === "default-owner" ? defaultOwner : found.pod;
}
