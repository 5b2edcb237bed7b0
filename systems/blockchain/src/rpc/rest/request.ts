/** Reads the parts of a REST request, and refuses invalid ones with Bitcoin Core's messages. */
import { isPruned } from "../../chain/prune/mode.ts";
import type { ChainEntry, ChainView } from "../../chain/types.ts";
import { hashFromText } from "../../primitives/hash.ts";
import { RestRefusal } from "./content.ts";

const MAX_HEADERS = 2000;

export function hashIn(text: string): Buffer {
  const hash = hashFromText(text.toLowerCase());
  if (!hash) throw new RestRefusal(400, `Invalid hash: ${text}`);
  return hash;
}

/** A block that is stored here. */
export function storedBlock(chain: ChainView, text: string): ChainEntry {
  const entry = chain.entry(hashIn(text));
  if (entry && isPruned(entry)) throw new RestRefusal(404, `${text} not available (pruned data)`);
  if (!entry?.hasBlock) throw new RestRefusal(404, `${text} not found`);
  return entry;
}

/** `count` blocks of the active chain from this one on; none if it is not on it. */
export function blocksFrom(chain: ChainView, text: string, count: number): readonly ChainEntry[] {
  const first = chain.entry(hashIn(text));
  const entries: ChainEntry[] = [];
  if (!first || !chain.isActive(first)) return entries;
  for (let at: ChainEntry | undefined = first; at && entries.length < count; at = chain.at(at.height + 1))
    entries.push(at);
  return entries;
}

export function headerCount(text: string): number {
  const count = /^\d{1,9}$/.test(text) ? Number(text) : 0;
  if (count >= 1 && count <= MAX_HEADERS) return count;
  throw new RestRefusal(
    400,
    `Header count is invalid or out of acceptable range (1-${MAX_HEADERS}): ${text.slice(0, 100)}`,
  );
}

/** A whole number in the query. */
export function wholeNumber(query: URLSearchParams, name: string): number {
  const text = query.get(name) ?? "";
  if (!/^\d{1,15}$/.test(text)) throw new RestRefusal(400, `Block part ${name} missing or invalid`);
  return Number(text);
}

export function booleanParameter(query: URLSearchParams, name: string, fallback: boolean): boolean {
  const text = query.get(name) ?? String(fallback);
  if (text === "true" || text === "false") return text === "true";
  throw new RestRefusal(400, `The "${name}" query parameter must be either "true" or "false".`);
}
