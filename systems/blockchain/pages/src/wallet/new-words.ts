/**
 * The mnemonics of wallets just created in this tab, by wallet id and in memory only. So an encrypted wallet need not
 * be unlocked to show its mnemonic.
 */
export const newWords = new Map<string, string>();

/** The wallet that is being made. After a reload in the meantime, its words are still shown. */
export interface InTheMaking {
  readonly name: string;
  /** Names the request, since somebody else may make a wallet of the same name. */
  readonly once: string;
}

const SLOT = "blockchain-wallet-in-the-making";
export function inTheMaking(): InTheMaking | undefined {
  const [once, name] = sessionStorage.getItem(SLOT)?.split("/") ?? [];
  return name === undefined || once === undefined ? undefined : { name, once };
}
export const setInTheMaking = (made: InTheMaking | undefined): void =>
  made === undefined ? sessionStorage.removeItem(SLOT) : sessionStorage.setItem(SLOT, `${made.once}/${made.name}`);
