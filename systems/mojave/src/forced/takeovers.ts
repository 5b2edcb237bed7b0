/**
 * Lets the leader notice that signers have named other sequencers. The search for forced transactions sees a takeover,
 * but only the bridge knows which vault held the coins then, and it may be behind. So candidates are kept, and judged
 * in each round. This only spares users blocks that can never settle: readers ignore the old key whatever it does.
 */
import { areEqual, type Bytes, decodeRlp, encodeRlp, fromHex, toChecksumAddress, toHex, toInteger } from "@coracle/evm";
import type { ChainUpdate } from "../bitcoin/follow.ts";
import type { Draft } from "../bridge/ledger/draft.ts";
import { scannedHeight } from "../bridge/ledger/payout.ts";
import { custodyIn } from "../custody/record.ts";
import { scriptsOf } from "../custody/setting.ts";
import { isSameSuccessor, type Successor, successorsIn } from "../leader/key-history.ts";
import { accountsIn, keyHistoryIn } from "../leader/rotation.ts";
import type { Term } from "../leader/task.ts";
import { activationIn } from "../records/activation.ts";
import { numberOf, recordNames, textIn } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { takeoversIn, takesOver } from "../settlement/takeover.ts";

const CANDIDATES = "takeover/";

type Candidate = [first: Bytes, vaultScript: Bytes, number: Bytes, account: Bytes, id: Bytes];

/** Keeps only those by a vault of `CUSTODY`, so strangers can't fill the records. */
export function noteTakeovers(draft: Draft, { undoneAbove, blocks }: ChainUpdate, chainId: bigint): void {
  if (undoneAbove !== undefined)
    for (const [name] of [...draft.list(CANDIDATES)]) if (numberOf(name) > undoneAbove) draft.delete(name);
  for (const block of blocks) {
    const found = takeoversIn(block, chainId)
      .filter(({ vaultScript }) => scriptsOf(custodyIn(draft)).includes(toHex(vaultScript)))
      .map(({ first, vaultScript, number, account, id }) => [first, vaultScript, number, account, id]);
    if (found.length > 0) draft.set(recordNames.takeover(BigInt(block.height)), encodeRlp(found));
  }
}

/** Sets or clears the record that stops blocks and commitments. */
export async function recordReplacement({ records, record }: Pick<Term, "records" | "record">): Promise<void> {
  const [named, own] = [lastSuccessor(records), successorsIn(keyHistoryIn(records)).at(-1)];
  const isReplaced = named && named.number >= (own?.number ?? 0) && !isSameSuccessor(named, own);
  const text = isReplaced
    ? `The signers have named other sequencers on Bitcoin, ${toChecksumAddress(named.account)}. These make no more blocks, and those without a commitment are void. Send users to the new ones.`
    : undefined;
  if (text !== textIn(records, recordNames.replaced))
    await record([[recordNames.replaced, text ? Buffer.from(text) : undefined]]);
}

/** Whether a takeover that could depose these sequencers is above the blocks that the bridge has read. */
export function awaitsBridge(records: Records): boolean {
  const ownNumber = successorsIn(keyHistoryIn(records)).at(-1)?.number ?? 0;
  const unjudged = records.list(CANDIDATES, { after: recordNames.takeover(BigInt(scannedHeight(records) + 1)) });
  return [...unjudged].some(([, value]) =>
    (decodeRlp(value) as Candidate[]).some(([, , number]) => toInteger(number) > ownNumber),
  );
}

/** The height of Bitcoin at which signers have named these sequencers. Undefined if they have not. */
export function ownTakeoverHeight(records: Records): number | undefined {
  const own = successorsIn(keyHistoryIn(records)).at(-1);
  for (const [name, value] of own ? records.list(CANDIDATES) : [])
    for (const [, , , , id] of decodeRlp(value) as Candidate[])
      if (own && areEqual(id, own.id)) return Number(numberOf(name));
  return undefined;
}

function lastSuccessor(records: Records): Successor | undefined {
  let last: Successor | undefined;
  for (const [name, value] of records.list(CANDIDATES)) {
    if (numberOf(name) > scannedHeight(records) + 1) break;
    const rollup = { first: accountsIn(records)[0], vaultScript: vaultBefore(records, numberOf(name)) };
    for (const [first, vaultScript, number, account, id] of decodeRlp(value) as Candidate[]) {
      const takeover = { first, vaultScript, number: Number(toInteger(number)), account, id };
      if (takesOver(takeover, { ...rollup, lastNumber: last?.number ?? 0 })) last = takeover;
    }
  }
  return last;
}

function vaultBefore(records: Records, height: bigint): Bytes {
  const [move] = records.list("vault/", { after: recordNames.vault(height), isReversed: true, limit: 1 });
  return move?.[1] ?? fromHex(activationIn(records)?.script ?? "0x");
}
