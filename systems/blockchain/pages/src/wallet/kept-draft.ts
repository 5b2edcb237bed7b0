/** Saves the payment form's content for this tab, so that it survives a reload or a switch to another view. */
import { newOnce } from "../api/client.ts";
import { type Draft, emptyDraft } from "./draft.ts";

export interface KeptDraft {
  readonly wallet: string;
  readonly draft: Draft;
  /** Names the payment until it is sent. So it is sent once, even if the page is reloaded before the answer comes. */
  readonly once: string;
}

const SLOT = "blockchain-draft";

export const freshDraft = (wallet: string): KeptDraft => ({ wallet, draft: emptyDraft, once: newOnce() });

export function keptDraft(wallet: string): KeptDraft {
  const kept = JSON.parse(sessionStorage.getItem(SLOT) ?? "{}") as Partial<KeptDraft>;
  return kept.wallet === wallet ? { ...freshDraft(wallet), ...kept } : freshDraft(wallet);
}

export const keepDraft = (kept: KeptDraft): void => sessionStorage.setItem(SLOT, JSON.stringify(kept));
