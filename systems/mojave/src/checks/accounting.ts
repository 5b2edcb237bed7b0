/**
 * The ledger with which `checker.ts` verifies that Bitcoin backs the rollup's coins. The rollup's mints and Bitcoin's
 * deposits are summed separately, and compared only here. So either side may be read ahead, and Bitcoin's rolled back.
 *
 * - A mint does not name its deposit. So sums are compared for each deposit key: an account and an amount.
 * - A refund names its withdrawal. For each address on Bitcoin, the payments must not exceed the withdrawals
 *   that were not refunded.
 *
 * All amounts are in gwei.
 */
import { type Address, EMPTY, fromHex, fromInteger, toChecksumAddress, toHex, toInteger } from "@coracle/evm";
import { type Draft, decodeJson, PRESENT } from "../bridge/ledger/draft.ts";
import { GWEI_PER_SATOSHI } from "../records/mints.ts";
import type { RecordChange, RecordStore, Records } from "../records/records.ts";

const padded = (number: bigint | number): string => String(number).padStart(15, "0");

/** The forced transactions and the activation message have their usual names (`records/names.ts`). */
export const names = {
  /** These come from the rollup (`checks/mints.ts`). */
  progress: "progress",
  minted: (depositKey: string) => `credited/${depositKey}`,
  /** The sums minted before validation against Bitcoin began, and minted without any possible backing. */
  unchecked: "unchecked",
  unbacked: "baseless",
  withdrawal: (number: bigint) => `withdrawal/${padded(number)}`,
  /** The number of the withdrawal that the next refund is for. */
  refundMarker: "label",
  withdrawn: (script: string) => `withdrawn/${script}`,
  returned: (script: string) => `returned/${script}`,
  /** These come from Bitcoin (`checks/bitcoin.ts`). */
  locator: "trail",
  script: "script",
  coin: (outpoint: string) => `coin/${outpoint}`,
  deposited: (depositKey: string) => `deposited/${depositKey}`,
  /** The sum of donations that cover unbacked mints (`COVER_ACCOUNT`). */
  covered: "covered",
  payment: (script: string, outpoint: string) => `payment/${script}/${outpoint}`,
  /** A deposit by its transaction, only to show it (`checks/transfers.ts`). */
  deposit: (txid: string) => `deposit/${txid}`,
  /** The takeovers, by the rollup's first account (`checks/takeovers.ts`). */
  successors: (first: string) => `successor/${first}/`,
  successor: (first: string, number: number) => `successor/${first}/${padded(number)}`,
  undo: (height: number) => `undo/${padded(height)}`,
  /** Marks a deposit key (stored as "kind") or a script whose mints and Bitcoin's sums must be compared again. */
  recheck: (keyType: "kind" | "script", name: string) => `doubtful/${keyType}/${name}`,
} as const;

export interface Payment {
  /** The minimum amount of its withdrawal, and the bounds of that withdrawal's number. */
  readonly gwei: string;
  readonly first: string;
  readonly last: string;
}

export interface StoredDeposit {
  readonly to: string;
  readonly gwei: string;
  /** The sum for its deposit key, up to and including it. */
  readonly total: string;
}

export const PREFIX = "check/";

export type CheckerStore = Pick<RecordStore, "get" | "list" | "write"> & Partial<Pick<RecordStore, "flush">>;

/** The part of a store that belongs to the checker. */
export const checkerStoreIn = (store: CheckerStore): CheckerStore => ({
  get: (name) => store.get(PREFIX + name),
  *list(prefix, options = {}) {
    const within = { ...options, ...(options.after !== undefined && { after: PREFIX + options.after }) };
    for (const [name, value] of store.list(PREFIX + prefix, within)) yield [name.slice(PREFIX.length), value];
  },
  write: (changes) => store.write(changes.map(([name, value]) => [PREFIX + name, value])),
  flush: async () => store.flush?.(),
});

export const depositKeyOf = (to: Address, gwei: bigint): string => `${toHex(to)}/${gwei}`;

export const amountIn = (records: Records, name: string): bigint => toInteger(records.get(name) ?? EMPTY);

export const addTo = (draft: Draft, name: string, gwei: bigint): void =>
  draft.set(name, fromInteger(amountIn(draft, name) + gwei));

/** Marks the deposit keys and scripts that must be compared again after these changes from Bitcoin. */
export const rechecksAfter = (records: Records, changes: readonly RecordChange[]): readonly RecordChange[] =>
  changes.flatMap(([name]): readonly RecordChange[] => {
    const [table, key = "", rest] = name.split("/");
    if (table === "deposited" && records.get(names.minted(`${key}/${rest}`)))
      return [[names.recheck("kind", `${key}/${rest}`), PRESENT]];
    return table === "payment" && records.get(names.returned(key)) ? [[names.recheck("script", key), PRESENT]] : [];
  });

/** The numbers of the withdrawals whose payments count. The rollup may not have reached the others yet. */
export interface WithdrawalRange {
  readonly first: bigint;
  readonly end: bigint;
}

export interface Deficit {
  readonly gwei: bigint;
  /** One of its causes, for people. */
  readonly example: string;
}

const satoshisOf = (gwei: bigint): string => `${Number(gwei) / Number(GWEI_PER_SATOSHI)} satoshis`;

/** The amount that the rollup has minted and Bitcoin does not back. Clears the recheck marks of balanced entries. */
export function deficitOf(draft: Draft, numbers: WithdrawalRange): Deficit | undefined {
  const unbacked = amountIn(draft, names.unbacked);
  const causes = [{ gwei: unbacked, example: `${satoshisOf(unbacked)} come from no deposit and no withdrawal` }];
  for (const [name] of [...draft.list("doubtful/")]) {
    const [, keyType, key = "", rest] = name.split("/");
    const cause = keyType === "kind" ? mintDeficit(draft, key, `${key}/${rest}`) : refundDeficit(draft, key, numbers);
    if (cause) causes.push(cause);
    else draft.delete(name);
  }
  const gwei = causes.reduce((sum, cause) => sum + cause.gwei, 0n) - amountIn(draft, names.covered);
  const example = causes.findLast((cause) => cause.gwei > 0n)?.example;
  return gwei > 0n && example ? { gwei, example } : undefined;
}

/** By how much the mints for this account and amount exceed the deposits. */
function mintDeficit(records: Records, to: string, depositKey: string): Deficit | undefined {
  const gwei = amountIn(records, names.minted(depositKey)) - amountIn(records, names.deposited(depositKey));
  if (gwei <= 0n) return undefined;
  return { gwei, example: `${satoshisOf(gwei)} for ${toChecksumAddress(fromHex(to))} have no deposit` };
}

/** How much was refunded on the rollup although Bitcoin has paid it to this script. */
function refundDeficit(records: Records, script: string, { first, end }: WithdrawalRange): Deficit | undefined {
  const returned = amountIn(records, names.returned(script));
  const excessOf = (payments: readonly Payment[]) =>
    payments.reduce((sum, { gwei }) => sum + BigInt(gwei), returned) - amountIn(records, names.withdrawn(script));
  const payments = Array.from(records.list(names.payment(script, "")), ([, value]) =>
    decodeJson<Payment>(value),
  ).filter((payment) => BigInt(payment.first) >= first);
  // A payment whose withdrawal the rollup has not reached yet is no deficit, but keeps the mark (0 gwei).
  if (excessOf(payments) <= 0n) return undefined;
  const excess = excessOf(payments.filter(({ last }) => BigInt(last) < end));
  const gwei = excess < 0n ? 0n : excess < returned ? excess : returned;
  return { gwei, example: `${satoshisOf(gwei)} were returned, although Bitcoin has paid them to the script ${script}` };
}
