/** The props that all views of a wallet share, and the URLs of these views. */
import type { WalletView } from "../../../src/web/views.ts";

export interface WalletContext {
  readonly wallet: WalletView;
  readonly apiKey: string;
  /** Loads the wallet's balance again. */
  readonly changed: () => void;
}

/** The path of a wallet in the API. */
export const walletPath = ({ id }: Pick<WalletView, "id">, rest = ""): string =>
  `/api/wallet/wallets/${encodeURIComponent(id)}${rest}`;

export const views = [
  ["", "History"],
  ["/receive", "Receive"],
  ["/send", "Send"],
  ["/words", "Recovery phrase"],
] as const;

/** The address of a view. The wallet is in it, so that reload, back and bookmarks find the same one. */
export const viewAddress = (view: string, wallet?: string): string =>
  `/wallet${view}${wallet === undefined ? "" : `?wallet=${encodeURIComponent(wallet)}`}`;

/** The wallet that was looked at last in this browser. */
const STORAGE_KEY = "blockchain-wallet";
export const lastWallet = (): string | undefined => localStorage.getItem(STORAGE_KEY) ?? undefined;
export const rememberWallet = (id: string): void => localStorage.setItem(STORAGE_KEY, id);
