import { withoutLeadingZeros } from "../bytes/integers.ts";
import type { AccountChange, Bytes, Hash, StateChanges } from "../types.ts";
import type { MemoryView } from "./memory-view.ts";

/** Decodes a block's state changes from the EVM's WebAssembly memory. assembly/changes.ts describes the format. */
export function readChanges(
  view: MemoryView,
  start: number,
  size: number,
  codeOf: (hash: Hash) => Bytes,
): StateChanges {
  const accounts: AccountChange[] = [];
  const codes = new Map<string, Hash>();
  for (let at = start; at < start + size; ) {
    const [exists, isCleared, count, hasNewCode] = [32, 36, 40, 44].map((offset) =>
      view.data.getUint32(at + offset, true),
    );
    const codeHash = view.read(at + 88, 32);
    const nonce = view.data.getBigUint64(at + 48, true);
    const slotsAt = at + 120;
    accounts.push({
      address: view.readAddress(at),
      account: exists ? { nonce, balance: view.readWord(at + 56), codeHash } : undefined,
      isStorageCleared: isCleared === 1,
      storage: Array.from({ length: count! }, (_, index) => ({
        key: view.read(slotsAt + index * 64, 32),
        value: withoutLeadingZeros(view.read(slotsAt + index * 64 + 32, 32)),
      })),
    });
    if (exists && hasNewCode) codes.set(Buffer.from(codeHash).toString("hex"), codeHash);
    at = slotsAt + count! * 64;
  }
  const written = [...codes.values()].map((hash) => ({ hash, code: codeOf(hash) }));
  return { accounts, codes: written.filter(({ code }) => code.length > 0) };
}
