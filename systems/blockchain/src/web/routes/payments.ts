/** Routes that pay from a wallet, and tell beforehand what that costs. */
import { BlockchainError } from "../../errors.ts";
import type { Steps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import { readWallet } from "../../wallet/reading.ts";
import type { SentPayment } from "../../wallet/types.ts";
import * as schemas from "../schemas.ts";
import type { BumpPreview, PaymentPreview } from "../views.ts";
import { payOnce } from "./pay-once.ts";
import { type Route, route } from "./route.ts";
import { type WalletParams, walletOf, walletParamsSchema, walletRouteDefaults } from "./wallet-of.ts";

interface PreviewBody {
  readonly to_address: string;
  /** Undefined for all that can be spent. */
  readonly amount?: number;
  readonly fee_rate?: number;
}

interface PaymentBody extends PreviewBody {
  readonly amount: number;
  readonly comment?: string;
  readonly subtract_fee?: boolean;
  readonly max_fee?: number;
}

interface PaymentParams extends WalletParams {
  readonly txid: string;
}

const paymentParamsSchema = schemas.object({ name: schemas.walletId, txid: schemas.hash });

function* previewOf({ quotes }: Wallet, body: PreviewBody): Steps<PaymentPreview> {
  const { to_address, fee_rate } = body;
  const spendable = yield* quotes.spendable();
  if (body.amount === undefined && spendable === 0)
    throw new BlockchainError("insufficient", "Insufficient funds: 0 satoshis can be spent");
  const subtractFeeFrom = body.amount === undefined ? [to_address] : [];
  const payment = { address: to_address, amount: body.amount ?? spendable };
  const { amount, fee, change, vsize } = yield* quotes.payment(payment, { feeRate: fee_rate, subtractFeeFrom });
  return {
    to_address,
    amount,
    fee,
    total: amount + fee,
    change,
    left: spendable - amount - fee,
    virtual_size: vsize,
  };
}

export const paymentRoutes: readonly Route[] = [
  route<WalletParams, unknown, PreviewBody>({
    ...walletRouteDefaults,
    method: "POST",
    path: "/wallets/:name/payments/preview",
    requestClass: "wallet",
    summary: "What a payment would cost. Without `amount`: of all that can be spent. Signs and sends nothing",
    params: walletParamsSchema,
    body: schemas.object({ to_address: schemas.address, amount: schemas.amount, fee_rate: schemas.feeRate }, [
      "amount",
      "fee_rate",
    ]),
    answer: schemas.paymentPreview,
    handle: ({ backend, params, body, signal }) => {
      const wallet = walletOf(backend, params);
      return readWallet(wallet, signal, () => previewOf(wallet, body));
    },
  }),
  route<WalletParams, unknown, PaymentBody>({
    ...walletRouteDefaults,
    method: "POST",
    path: "/wallets/:name/payments",
    requestClass: "ledger",
    summary: "Pays from any of its coins",
    params: walletParamsSchema,
    body: schemas.object(
      {
        to_address: schemas.address,
        amount: schemas.amount,
        fee_rate: schemas.feeRate,
        comment: schemas.label,
        subtract_fee: { type: "boolean", description: "the receiver pays the fee: it is taken from the amount" },
        max_fee: { ...schemas.satoshis, minimum: 0, description: "satoshis; a payment that costs more is refused" },
      },
      ["fee_rate", "comment", "subtract_fee", "max_fee"],
    ),
    answer: schemas.sent,
    status: 201,
    isRepeatable: true,
    handle: (call) => {
      const { to_address, amount, fee_rate, comment, subtract_fee, max_fee } = call.body;
      const wallet = walletOf(call.backend, call.params);
      const options = {
        feeRate: fee_rate,
        maxFee: max_fee,
        ...(subtract_fee && { subtractFeeFrom: [to_address] }),
        comment,
      };
      return payOnce(
        call,
        wallet,
        (onSigned) => wallet.send([{ address: to_address, amount }], { ...options, onSigned }),
        ({ txid, fee }) => ({ txid, to_address, amount: subtract_fee ? amount - fee : amount, fee }),
      );
    },
  }),
  route<PaymentParams, { fee_rate?: number }>({
    ...walletRouteDefaults,
    method: "GET",
    path: "/wallets/:name/payments/:txid/bump",
    requestClass: "wallet",
    summary: "What a higher fee for a waiting payment would be. Changes nothing",
    params: paymentParamsSchema,
    query: schemas.object({ fee_rate: schemas.feeRate }, ["fee_rate"]),
    answer: schemas.bumpPreview,
    handle: async ({ backend, params, query, signal }): Promise<BumpPreview> => {
      const wallet = walletOf(backend, params);
      const quote = () => wallet.quotes.bump(params.txid, query.fee_rate);
      const { fee, oldFee, vsize, oldVsize } = await readWallet(wallet, signal, quote);
      return { fee, old_fee: oldFee, fee_rate: fee / vsize, old_fee_rate: oldFee / oldVsize };
    },
  }),
  route<PaymentParams, unknown, { fee_rate?: number; max_fee?: number }>({
    ...walletRouteDefaults,
    method: "POST",
    path: "/wallets/:name/payments/:txid/bump",
    requestClass: "ledger",
    summary: "Replaces a waiting payment by one with a higher fee",
    params: paymentParamsSchema,
    body: schemas.object({ fee_rate: schemas.feeRate, max_fee: schemas.satoshis }, ["fee_rate", "max_fee"]),
    answer: schemas.object({ txid: schemas.hash, fee: schemas.satoshis, old_fee: schemas.satoshis }),
    isRepeatable: true,
    handle: (call) => {
      const { backend, params, body } = call;
      const wallet = walletOf(backend, params);
      const options = { feeRate: body.fee_rate, maxFee: body.max_fee };
      return payOnce(
        call,
        wallet,
        (onSigned) => wallet.bumpFee(params.txid, { ...options, onSigned }),
        ({ txid, fee, oldFee }: SentPayment & { readonly oldFee: number }) => ({ txid, fee, old_fee: oldFee }),
      );
    },
  }),
];
