/**
 * Remembers the log entries that deleted many keys or restored a backup, so that an operator can go back to just before
 * one. Only applying an entry shows what it deletes. This is no part of the state: replaying the log brings it back.
 */
import { commandNameOf } from "./commands.ts";

export interface MassChange {
  readonly index: number;
  /** Without keys or values. */
  readonly text: string;
}

const MANY_KEYS = 100;
/** Beyond this, the oldest are forgotten. */
const MAX_CHANGES = 1024;
const CAUSES: Readonly<Record<string, string>> = {
  leaseRevoke: " with a revoked lease",
  leaseExpire: " with expired leases",
};

export const keysText = (count: number): string => `${count.toLocaleString("en-US")} ${count === 1 ? "key" : "keys"}`;

export class MassChanges {
  readonly #changes: MassChange[] = [];

  /** A deletion counts if it takes many keys, or several that are at least half of all. */
  noteDeletion(index: number, command: Uint8Array, keysBefore: number, keysAfter: number): void {
    const deleted = keysBefore - keysAfter;
    if (deleted < MANY_KEYS && (deleted < 2 || deleted < keysAfter)) return;
    this.#add({ index, text: `${keysText(deleted)} deleted${CAUSES[commandNameOf(command) ?? ""] ?? ""}` });
  }

  noteRestore(index: number, keysBefore: number, keysAfter: number): void {
    this.#add({ index, text: `a restore replaced ${keysText(keysBefore)} by ${keysText(keysAfter)}` });
  }

  between(afterIndex: number, lastIndex: number): readonly MassChange[] {
    return this.#changes.filter(({ index }) => index > afterIndex && index <= lastIndex);
  }

  #add(change: MassChange): void {
    if (this.#changes.push(change) > MAX_CHANGES) this.#changes.shift();
  }
}

export const storeText = ({ keys, revision }: { readonly keys: number; readonly revision: number }): string =>
  `${keysText(keys)} as of revision ${revision}`;
