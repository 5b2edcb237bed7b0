/** Routes for the wallet page. They work with every wallet of the node, and all require a key. */
import type { HistoryEntry } from "../../wallet/types.ts";
import { notFound } from "../failures.ts";
import * as schemas from "../schemas.ts";
import type { HistoryView, PageRequest } from "../views.ts";
import { mnemonicOfWallet } from "./mnemonic.ts";
import { pageOf, type Route, route } from "./route.ts";
import {
  addressesOf,
  infoOf,
  type WalletParams,
  walletOf,
  walletParamsSchema,
  walletRouteDefaults,
} from "./wallet-of.ts";

const MAX_UNLOCK_SECONDS = 86_400;

interface CreateBody extends WalletParams {
  readonly mnemonic?: string;
  readonly passphrase?: string;
}

export const walletRoutes: readonly Route[] = [
  route({
    ...walletRouteDefaults,
    method: "GET",
    path: "/wallets",
    requestClass: "ledger",
    summary: "The node's wallets, and those of the other webservers behind the same address",
    ownerRule: undefined,
    answer: schemas.list(schemas.walletInfo),
    handle: (call) => call.withRemoteWallets(call.backend.wallets.loaded().map((wallet) => infoOf(wallet, call))),
  }),
  route<unknown, unknown, CreateBody>({
    ...walletRouteDefaults,
    method: "POST",
    path: "/wallets",
    requestClass: "scan",
    summary: "Makes a wallet, or restores one from its words",
    ownerRule: "new",
    body: schemas.object(
      {
        name: schemas.name,
        mnemonic: { type: "string", minLength: 20, maxLength: 400 },
        passphrase: schemas.passphrase,
      },
      ["mnemonic", "passphrase"],
    ),
    answer: schemas.object({ ...(schemas.walletInfo.properties as object), mnemonic: { type: ["string", "null"] } }),
    status: 201,
    isRepeatable: true,
    handle: async (call) => {
      const { backend, body } = call;
      const { name, mnemonic, passphrase } = body;
      await call.once<WalletParams>(async (remember) => {
        await backend.wallets.create(name, { mnemonic, passphrase });
        await remember({ name }, { wallet: name });
        return { name };
      });
      const wallet = walletOf(backend, { name });
      const words = mnemonic === undefined ? await mnemonicOfWallet(wallet, passphrase) : null;
      // Whoever restores a wallet already has its mnemonic.
      if (mnemonic !== undefined) await backend.confirmedMnemonics.add(wallet.info().fingerprint!);
      return { ...infoOf(wallet, call), mnemonic: words };
    },
  }),
  route<{ readonly key: string }>({
    ...walletRouteDefaults,
    method: "GET",
    path: "/new-wallets/:key",
    requestClass: "ledger",
    summary: "The wallet that a request with this Idempotency-Key has made",
    ownerRule: "new",
    params: schemas.object({ key: { type: "string", minLength: 1, maxLength: 128 } }),
    answer: schemas.walletInfo,
    handle: (call) => {
      const effect = call.effectOf(call.params.key);
      if (effect === undefined || effect.txid !== undefined) throw notFound("a wallet of this request");
      return infoOf(walletOf(call.backend, { name: effect.wallet }), call);
    },
  }),
  route<WalletParams>({
    ...walletRouteDefaults,
    method: "GET",
    path: "/wallets/:name",
    requestClass: "ledger",
    summary: "One wallet, with its balance",
    params: walletParamsSchema,
    answer: schemas.walletInfo,
    handle: (call) => infoOf(walletOf(call.backend, call.params), call),
  }),
  route<WalletParams, PageRequest>({
    ...walletRouteDefaults,
    method: "GET",
    path: "/wallets/:name/history",
    requestClass: "ledger",
    summary: "Its payments, the newest first",
    params: walletParamsSchema,
    query: schemas.paging,
    answer: schemas.page(schemas.historyEntry),
    handle: ({ backend, params, query }) => {
      const { page, limit } = query;
      const { entries, total } = walletOf(backend, params).historyPage((page - 1) * limit, limit);
      return { items: entries.map(historyView), page, limit, total };
    },
  }),
  route<WalletParams, PageRequest>({
    ...walletRouteDefaults,
    method: "GET",
    path: "/wallets/:name/addresses",
    requestClass: "wallet",
    summary: "Its addresses, the newest first",
    params: walletParamsSchema,
    query: schemas.paging,
    answer: schemas.page(schemas.walletAddress),
    handle: async ({ backend, params, query, signal }) =>
      pageOf((await addressesOf(walletOf(backend, params), signal)).reverse(), query),
  }),
  route<WalletParams, unknown, { label?: string; type?: "bech32" | "bech32m" }>({
    ...walletRouteDefaults,
    method: "POST",
    path: "/wallets/:name/addresses",
    requestClass: "ledger",
    summary: "A new address",
    params: walletParamsSchema,
    body: schemas.object({ label: schemas.label, type: { type: "string", enum: ["bech32", "bech32m"] } }, [
      "label",
      "type",
    ]),
    answer: schemas.object({ address: schemas.address }),
    status: 201,
    handle: async ({ backend, params, body }) => ({
      address: await walletOf(backend, params).newAddress({ label: body.label, type: body.type }),
    }),
  }),
  route<WalletParams & { readonly address: string }, unknown, { label: string }>({
    ...walletRouteDefaults,
    method: "PUT",
    path: "/wallets/:name/addresses/:address",
    requestClass: "ledger",
    summary: "Changes an address's label",
    params: schemas.object({ name: schemas.walletId, address: schemas.address }),
    body: schemas.object({ label: schemas.label }),
    answer: schemas.object({ address: schemas.address, label: schemas.label }),
    handle: async ({ backend, params, body }) => {
      await walletOf(backend, params).setLabel(params.address, body.label);
      return { address: params.address, label: body.label };
    },
  }),
  route<WalletParams, unknown, { passphrase: string; seconds: number }>({
    ...walletRouteDefaults,
    method: "POST",
    path: "/wallets/:name/unlock",
    requestClass: "ledger",
    summary: "Lets it sign for a while",
    params: walletParamsSchema,
    body: schemas.object({
      passphrase: schemas.passphrase,
      seconds: { type: "integer", minimum: 1, maximum: MAX_UNLOCK_SECONDS },
    }),
    answer: schemas.walletInfo,
    handle: async (call) => {
      const wallet = walletOf(call.backend, call.params);
      await wallet.unlock(call.body.passphrase, call.body.seconds);
      return infoOf(wallet, call);
    },
  }),
  route<WalletParams>({
    ...walletRouteDefaults,
    method: "POST",
    path: "/wallets/:name/lock",
    requestClass: "ledger",
    summary: "Forgets the passphrase now",
    params: walletParamsSchema,
    answer: schemas.walletInfo,
    handle: (call) => {
      const wallet = walletOf(call.backend, call.params);
      wallet.lock();
      return infoOf(wallet, call);
    },
  }),
];

const historyView = ({
  txid,
  category,
  address,
  amount,
  fee,
  label,
  status,
  time,
  replaceable,
  replacedBy,
  comment,
}: HistoryEntry): HistoryView => ({
  txid,
  category,
  address: address ?? null,
  amount,
  fee: fee ?? null,
  label: label ?? null,
  status: status.kind,
  confirmations: "depth" in status ? status.depth : 0,
  timestamp: time,
  replaceable,
  replaced_by: replacedBy ?? null,
  comment: comment ?? null,
});
