/**
 * An index of the unconfirmed transactions that touch a script. It follows the mempool's events. Searching the whole
 * mempool for each request would let anyone stall the node.
 */
import { Backlog } from "../../backlog.ts";
import type { Mempool, MempoolEntry, MempoolEvent } from "../../mempool/types.ts";

export interface PoolIndex {
  of(script: Buffer): readonly MempoolEntry[];
  stop(): void;
}

export function indexPool(mempool: Pick<Mempool, "entries" | "get" | "subscribe">): PoolIndex {
  const byScript = new Map<string, Set<MempoolEntry>>();
  const add = (entry: MempoolEntry): void => {
    for (const key of scriptKeys(entry)) byScript.set(key, (byScript.get(key) ?? new Set()).add(entry));
  };
  const remove = (entry: MempoolEntry): void => {
    for (const key of scriptKeys(entry)) {
      const entries = byScript.get(key);
      entries?.delete(entry);
      if (entries?.size === 0) byScript.delete(key);
    }
  };
  for (const entry of mempool.entries()) add(entry);
  const backlog = new Backlog<MempoolEvent>(({ kind, entry }) => (kind === "added" ? add(entry) : remove(entry)));
  // A block brings thousands of events at once, so the index may lag. Lookups also check the unhandled events.
  const of = (script: Buffer): MempoolEntry[] => {
    const added = backlog.waiting.filter(({ kind, entry }) => kind === "added" && touches(entry, script));
    const all = [...(byScript.get(script.toString("latin1")) ?? []), ...added.map(({ entry }) => entry)];
    return all.filter((entry) => mempool.get(entry.txid) === entry);
  };
  return { of, stop: mempool.subscribe((event) => backlog.add(event)) };
}

const touches = ({ tx, coins }: MempoolEntry, script: Buffer): boolean =>
  tx.outputs.some((output) => output.script.equals(script)) || coins.some((coin) => coin.script.equals(script));

const scriptKeys = ({ tx, coins }: MempoolEntry): Set<string> =>
  new Set([...tx.outputs, ...coins].map(({ script }) => script.toString("latin1")));

/** The amount that an unconfirmed transaction pays to a script, minus what it spends from it. */
export const changeOf = ({ tx, coins }: MempoolEntry, script: Buffer): number =>
  valueFor(tx.outputs, script) - valueFor(coins, script);

const valueFor = (outputs: readonly { readonly value: number; readonly script: Buffer }[], script: Buffer): number =>
  outputs.reduce((total, output) => (output.script.equals(script) ? total + output.value : total), 0);
