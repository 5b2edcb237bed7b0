/**
 * The mnemonics of wallets just created in this tab, by wallet id and in memory only. So an encrypted wallet need not
 * be unlocked to show its mnemonic.
 */
export const newWords = new Map<string, string>();

/** The wallet that is being made. After a reload in the meantime, its mnemonic is still shown. */
export interface PendingWallet {
  readonly name: string;
  /** The request's Idempotency-Key. The name alone is not enough: somebody else may create a wallet of that name. */
  readonly once: string;
}

const STORAGE_KEY = "blockchain-wallet-in-the-making";
export function pendingWallet(): PendingWallet | undefined {
  const [once, name] = sessionStorage.getItem(STORAGE_KEY)?.split("/") ?? [];
  return name === undefined || once === undefined ? undefined : { name, once };
}
export const setPendingWallet = (made: PendingWallet | undefined): void =>
  made === undefined
    ? sessionStorage.removeItem(STORAGE_KEY)
    : sessionStorage.setItem(STORAGE_KEY, `${made.once}/${made.name}`);
