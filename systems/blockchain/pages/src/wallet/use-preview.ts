import { useEffect, useState } from "react";
import type { PaymentPreview, WalletView } from "../../../src/web/views.ts";
import { request } from "../api/client.ts";
import { walletPath } from "./context.ts";
import type { Order } from "./draft.ts";

const TYPING_MS = 350;

interface State {
  readonly question?: string;
  readonly preview?: PaymentPreview;
  readonly error?: unknown;
}

/** Asks the node what a payment would cost, once the typing pauses. */
export function usePreview(order: Order | undefined, wallet: WalletView, key: string) {
  const [state, setState] = useState<State>({});
  const path = walletPath(wallet, "/payments/preview");
  const body = order && { to_address: order.to, amount: order.amount, fee_rate: order.feeRate };
  const question = body && JSON.stringify([path, wallet.balance, body]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the question has all of them
  useEffect(() => {
    if (question === undefined) return;
    const abort = new AbortController();
    const timer = setTimeout(() => {
      request<PaymentPreview>(path, { method: "POST", key, body, signal: abort.signal }).then(
        (preview) => setState({ question, preview }),
        (error) => !abort.signal.aborted && setState({ question, error }),
      );
    }, TYPING_MS);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [question]);
  return question !== undefined && state.question === question ? state : {};
}
