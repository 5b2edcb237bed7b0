/**
 * The accounts' deposit addresses that the bridge watches for on Bitcoin. It can't recognise one by looking at it.
 *
 * Asking for an address is free, so unpaid ones are in a ring, where a new one replaces the oldest. Refusing new ones
 * instead would let a stranger lock everybody out. A paid address has cost a transaction, and stays for good. Forgetting
 * an address loses no coins: `deposits/service.ts` finds them.
 */
import { type Bytes, toHex } from "@coracle/evm";
import { numberOf, recordNames, textIn } from "../../records/names.ts";
import type { RecordChange, Records } from "../../records/records.ts";
import { decodeJson, encodeJson } from "../ledger/draft.ts";
import { isTaproot } from "./deposit-address.ts";

/** In hex: the account, and the script of the vault from which its address is derived. */
export interface WatchedAddress {
  readonly to: string;
  readonly vault: string;
}

/**
 * @limit mojave: deposit addresses that were requested but never paid | the oldest address is no longer watched. Report
 * any payment to it with `moj_findDeposit`
 */
const RING_SIZE = 250_000n;

export function watchedAddress(records: Records, script: Bytes): WatchedAddress | undefined {
  if (!isTaproot(script)) return undefined;
  const hex = toHex(script);
  const found = records.get(recordNames.watched("paid", hex)) ?? records.get(recordNames.watched("unpaid", hex));
  if (!found) return undefined;
  const { to, vault } = decodeJson<WatchedAddress>(found);
  return { to, vault };
}

export const watchForGood = (script: string, { to, vault }: WatchedAddress) =>
  [recordNames.watched("paid", script), encodeJson({ to, vault })] as const;

function nextSlot(records: Records): bigint {
  const [last] = records.list("address-slot/", { isReversed: true, limit: 1 });
  return last ? numberOf(last[0]) + 1n : 0n;
}

export const hasForgottenAddresses = (records: Records): boolean => nextSlot(records) > RING_SIZE;

/** The changes that give an address the newest place in the ring. Record them before the next call. */
export function watchUnpaid(
  records: Records,
  script: string,
  address: WatchedAddress,
  ringSize = RING_SIZE,
): readonly RecordChange[] {
  if (records.get(recordNames.watched("paid", script))) return [];
  const slot = nextSlot(records);
  const name = recordNames.watched("unpaid", script);
  const changes = new Map<string, Bytes | undefined>();
  const oldest = slot >= ringSize && textIn(records, recordNames.addressSlot(slot - ringSize));
  if (oldest) {
    changes.set(recordNames.addressSlot(slot - ringSize), undefined);
    changes.set(recordNames.watched("unpaid", oldest), undefined);
  }
  const before = records.get(name);
  if (before) changes.set(recordNames.addressSlot(BigInt(decodeJson<{ slot: string }>(before).slot)), undefined);
  changes.set(recordNames.addressSlot(slot), Buffer.from(script));
  changes.set(name, encodeJson({ ...address, slot }));
  return [...changes];
}
