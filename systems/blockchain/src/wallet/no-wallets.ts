/** A stub of the wallets' interface, for a node whose wallets are disabled. */
import { WalletError } from "../wallet-error.ts";
import type { Wallets } from "./api.ts";

const refuse = (): Promise<never> => Promise.reject(new WalletError("not-found", "This node runs without wallets."));

export const noWallets: Wallets = {
  names: () => [],
  loaded: () => [],
  get: () => undefined,
  create: refuse,
  restore: refuse,
  load: refuse,
  unload: refuse,
  defaultWallet: refuse,
  reload: () => Promise.resolve(),
  scrub: () => Promise.resolve(undefined),
  owns: () => false,
  inputsOfUnconfirmed: () => new Set(),
  isReading: false,
  subscribe: () => () => undefined,
  close: () => Promise.resolve(),
};
