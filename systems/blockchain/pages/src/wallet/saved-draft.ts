/** Saves the payment form's content for this tab, so that it survives a reload or a switch to another view. */
import { newIdempotencyKey } from "../api/client.ts";
import { type Draft, emptyDraft } from "./draft.ts";

export interface SavedDraft {
  readonly wallet: string;
  readonly draft: Draft;
  /** The payment's Idempotency-Key. So it is sent once, even if the page is reloaded before the answer comes. */
  readonly once: string;
}

const STORAGE_KEY = "blockchain-draft";

export const newDraft = (wallet: string): SavedDraft => ({ wallet, draft: emptyDraft, once: newIdempotencyKey() });

export function loadDraft(wallet: string): SavedDraft {
  const saved = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "{}") as Partial<SavedDraft>;
  return saved.wallet === wallet ? { ...newDraft(wallet), ...saved } : newDraft(wallet);
}

export const saveDraft = (saved: SavedDraft): void => sessionStorage.setItem(STORAGE_KEY, JSON.stringify(saved));
