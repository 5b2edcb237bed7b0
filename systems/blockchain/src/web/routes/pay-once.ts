/** Makes payment routes idempotent: a request repeated with the same `Idempotency-Key` pays only once. */

import type { Wallet } from "../../wallet/api.ts";
import type { SentPayment } from "../../wallet/types.ts";
import type { Call } from "./route.ts";

/** `pay` must call `onSigned` before the payment goes out. */
export const payOnce = <S extends SentPayment, T>(
  { once }: Pick<Call, "once">,
  { name: wallet }: Wallet,
  pay: (onSigned: (sent: S) => Promise<void>) => Promise<S>,
  answerOf: (sent: S) => T,
): Promise<T> =>
  once<T>(async (remember) => answerOf(await pay((sent) => remember(answerOf(sent), { wallet, txid: sent.txid }))));
