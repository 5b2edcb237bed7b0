/** What the records say of the rollup and Bitcoin. Cheap enough to ask for each transaction. */
import { recordNames, textIn } from "./names.ts";
import type { Records } from "./records.ts";

/** Why these sequencers must make nothing, as the leader has recorded it. Undefined if they may go on. */
export const whyStopped = (records: Records): string | undefined =>
  textIn(records, recordNames.replaced) ?? textIn(records, recordNames.stopped);

export const hasReachedBitcoin = (records: Records): boolean =>
  records.get(recordNames.bitcoinChain) !== undefined || records.get(recordNames.settlement) !== undefined;

/** An order to replace commitments is open until the leader has read Bitcoin. From then on it names what it covers. */
export type ReplaceOrder = { readonly openUntil: number } | { readonly ids: readonly string[] };

export const orderIn = (records: Records): ReplaceOrder =>
  JSON.parse(textIn(records, recordNames.replaceOrder) ?? '{"ids":[]}');
