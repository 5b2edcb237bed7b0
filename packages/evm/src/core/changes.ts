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
  for (let at = start; at < start + size;) {
    const { data } = view;
    const exists = data.getUint32(at + 32, true) !== 0;
    const hasNewCode = data.getUint32(at + 44, true) !== 0;
    const codeHash = view.read(at + 88, 32);
    const nonce = data.getBigUint64(at + 48, true);
    const end = at + 120 + data.getUint32(at + 40, true) * 64;
    const storage = [];
    for (let slotAt = at + 120; slotAt < end; slotAt += 64)
      storage.push({ key: view.read(slotAt, 32), value: view.readTrimmed(slotAt + 32) });
    accounts.push({
      address: view.readAddress(at),
      account: exists ? { nonce, balance: view.readWord(at + 56), codeHash } : undefined,
      isStorageCleared: data.getUint32(at + 36, true) === 1,
      storage,
    });
    if (exists && hasNewCode) codes.set(Buffer.from(codeHash).toString("hex"), codeHash);
    at = end;
  }
  const written = [...codes.values()].map((hash) => ({ hash, code: codeOf(hash) }));
  return { accounts, codes: written.filter(({ code }) => code.length > 0) };
}
