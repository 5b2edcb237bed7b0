/**
 * Simple wallet routes, compatible with earlier blockchain nodes: new addresses of the default wallet, and payments
 * from any of the node's addresses.
 */
import type { Wallet, Wallets } from "../../wallet/api.ts";
import * as schemas from "../schemas.ts";
import type { PageRequest } from "../views.ts";
import { payOnce } from "./pay-once.ts";
import { pageOf, type Route, route } from "./route.ts";
import { addressesOf } from "./wallet-of.ts";

interface PaymentBody {
  readonly from_address: string;
  readonly to_address: string;
  readonly amount: number;
  readonly fee_rate?: number;
}

export const spendingRoutes: readonly Route[] = [
  route<unknown, unknown, { label?: string } | undefined>({
    method: "POST",
    at: ["v1", "admin", "wallet"],
    access: "spend",
    path: "/wallet",
    requestClass: "ledger",
    ownerRule: "default",
    tag: "Wallet",
    summary: "A new address of the node's default wallet",
    body: { ...schemas.object({ label: schemas.label }, ["label"]), nullable: true },
    answer: schemas.object({ address: schemas.address, label: { type: ["string", "null"] } }),
    status: 201,
    handle: async ({ backend, body }) => {
      const label = body?.label;
      const wallet = await backend.wallets.defaultWallet();
      return { address: await wallet.newAddress(label === undefined ? {} : { label }), label: label ?? null };
    },
  }),
  route<unknown, PageRequest>({
    method: "GET",
    at: ["v1", "admin"],
    access: "open",
    path: "/wallet/addresses",
    requestClass: "wallet",
    ownerRule: "all",
    tag: "Wallet",
    summary: "Addresses that the node's wallets have handed out",
    query: schemas.paging,
    answer: schemas.page(schemas.walletAddress),
    handle: async ({ backend, query, signal }) => {
      const all = [];
      for (const wallet of backend.wallets.loaded()) all.push(await addressesOf(wallet, signal));
      return pageOf(all.flat(), query);
    },
  }),
  route<unknown, unknown, PaymentBody>({
    method: "POST",
    at: ["v1", "admin", "wallet"],
    access: "spend",
    path: "/transactions",
    requestClass: "ledger",
    ownerRule: "payer",
    tag: "Wallet",
    summary: "Pays from an address of the node's wallets",
    body: schemas.object(
      {
        from_address: schemas.address,
        to_address: schemas.address,
        amount: schemas.amount,
        fee_rate: schemas.feeRate,
      },
      ["fee_rate"],
    ),
    answer: schemas.sent,
    status: 201,
    isRepeatable: true,
    handle: async (call) => {
      const { from_address, to_address, amount, fee_rate } = call.body;
      const wallet = await ownerOf(call.backend.wallets, from_address);
      const options = { fromAddresses: [from_address], feeRate: fee_rate };
      return payOnce(
        call,
        wallet,
        (onSigned) => wallet.send([{ address: to_address, amount }], { ...options, onSigned }),
        ({ txid, fee }) => ({ txid, from_address, to_address, amount, fee }),
      );
    },
  }),
];

/** If no wallet has the address, use the default one: its error tells the client so. */
const ownerOf = async (wallets: Wallets, address: string): Promise<Wallet> =>
  wallets.loaded().find((wallet) => wallet.address(address) !== undefined) ?? wallets.defaultWallet();
