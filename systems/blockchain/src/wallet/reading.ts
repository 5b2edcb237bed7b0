/** Reads a wallet's long lists as a consistent snapshot, in time slices between which the event loop runs. */

import { requireFreeHeap } from "../limits/limits.ts";
import { type Steps, TimeSlicer } from "../time-slices.ts";

export interface ChangeGuarded {
  /** Returns a function that tells whether the wallet is unchanged since this call. */
  changeGuard(): () => boolean;
}

/** A wallet that changes faster than it can be read is then read without a pause, so that the reader gets an answer. */
const MAX_SLICED_ATTEMPTS = 3;

/**
 * Begins again if a payment or a block arrives between two slices. So only the last step of `read` may change anything.
 * `onSlice` is called after each slice, also if no pause follows, and may throw.
 */
export async function readConsistently<T>(
  wallet: ChangeGuarded,
  read: () => Steps<T>,
  { signal, onSlice }: { readonly signal?: AbortSignal | undefined; readonly onSlice?: () => void } = {},
): Promise<T> {
  const slicer = new TimeSlicer(signal);
  for (let attempt = 0; attempt < MAX_SLICED_ATTEMPTS; attempt++) {
    const [isUnchanged, steps] = [wallet.changeGuard(), read()];
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done) return step.value;
      if (!slicer.isOver) continue;
      await slicer.next();
      if (!isUnchanged()) break;
      onSlice?.();
    }
  }
  const steps = read();
  for (let step = steps.next(), slice = new TimeSlicer(); ; step = steps.next()) {
    if (step.done) return step.value;
    if (!slice.isOver) continue;
    onSlice?.();
    slice = new TimeSlicer();
  }
}

/**
 * As `readConsistently`, for lists that only the wallet's size bounds. Rejects with `busy` before they fill the heap.
 */
export const readWallet = <T>(wallet: ChangeGuarded, signal: AbortSignal, read: () => Steps<T>): Promise<T> =>
  readConsistently(wallet, read, { signal, onSlice: requireFreeHeap });
