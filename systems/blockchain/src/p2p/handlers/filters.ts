/**
 * Serves block filters to light clients (BIP 157), with the limits of Bitcoin Core. Whoever asks for what can't exist
 * is disconnected. While filters are still being made, there is no answer.
 */
import type { ChainEntry } from "../../chain/types.ts";
import type { FilterIndex } from "../../indexes/types.ts";
import { hashText, zeroHash } from "../../primitives/hash.ts";
import { inSlices, mapSteps } from "../../time-slices.ts";
import { LIMITS } from "../limits.ts";
import type { Handler, NetState } from "../net-state.ts";
import type { Peer } from "../peer.ts";
import type { Bodies, FilterRangeBody } from "../wire/types.ts";

const BASIC_FILTER_TYPE = 0;
const CHECKPOINT_EVERY = 1000;
/** Filters are read in batches of this many, each once the peer has read the one before. */
const BATCH_SIZE = 50;

interface FilterRequest {
  readonly filters: FilterIndex;
  readonly stop: ChainEntry;
}

/** Finds the last block of a request. Disconnects the peer and returns undefined if it must not ask for that. */
async function validateRequest(
  net: NetState,
  peer: Peer,
  { type, stop: hash }: Bodies["getcfcheckpt"],
): Promise<FilterRequest | undefined> {
  const { chain, filters } = net;
  const refuse = (reason: string): undefined => void net.disconnect(peer, reason);
  if (!filters || type !== BASIC_FILTER_TYPE) return refuse(`requested unsupported block filter type: ${type}`);
  await filters.caughtUp();
  const stop = chain.entry(hash);
  // Blocks of other branches have filters too, if they were ever on the active one.
  const isServed = stop && !stop.isInvalid && (chain.isActive(stop) || (await filters.rows([stop])));
  return isServed ? { filters, stop } : refuse(`requested invalid block hash: ${hashText(hash)}`);
}

/** The blocks of a request from its first height on, at most `max`. */
async function validateRange(
  net: NetState,
  peer: Peer,
  range: FilterRangeBody,
  max: number,
): Promise<(FilterRequest & { readonly entries: readonly ChainEntry[] }) | undefined> {
  const validated = await validateRequest(net, peer, range);
  if (!validated) return undefined;
  const [start, stop] = [range.start, validated.stop.height];
  const refuse = (reason: string): undefined => void net.disconnect(peer, reason);
  if (start > stop)
    return refuse(`sent invalid getcfilters/getcfheaders with start height ${start} and stop height ${stop}`);
  const count = stop - start + 1;
  if (count > max) return refuse(`requested too many cfilters/cfheaders: ${count} / ${max}`);
  const entries: ChainEntry[] = [];
  for (let at: ChainEntry | undefined = validated.stop; at && entries.length < count; at = at.parent) entries.push(at);
  return { ...validated, entries: entries.reverse() };
}

export const onGetFilters: Handler<FilterRangeBody> = async (net, peer, range) => {
  const validated = await validateRange(net, peer, range, LIMITS.filters);
  for (let at = 0; validated && at < validated.entries.length && !peer.isClosed; at += BATCH_SIZE) {
    const batch = validated.entries.slice(at, at + BATCH_SIZE);
    const filters = await validated.filters.filters(batch);
    if (!filters) return;
    for (const [i, filter] of filters.entries())
      peer.send({ command: "cfilter", type: BASIC_FILTER_TYPE, block: (batch[i] as ChainEntry).hash, filter });
    await peer.transport.drained();
  }
};

export const onGetFilterHeaders: Handler<FilterRangeBody> = async (net, peer, range) => {
  const validated = await validateRange(net, peer, range, LIMITS.filterHashes);
  const rows = await validated?.filters.rows(validated.entries);
  if (!validated || !rows) return;
  const before = validated.entries[0]?.parent;
  const [previous] = before ? ((await validated.filters.rows([before])) ?? []) : [{ header: zeroHash }];
  if (!previous) return;
  const hashes = rows.map(({ hash }) => hash);
  peer.send({
    command: "cfheaders",
    type: BASIC_FILTER_TYPE,
    stop: validated.stop.hash,
    previous: previous.header,
    hashes,
  });
};

export const onGetFilterCheckpoints: Handler<Bodies["getcfcheckpt"]> = async (net, peer, request) => {
  const validated = await validateRequest(net, peer, request);
  if (!validated) return;
  const { stop, filters } = validated;
  const length = Math.floor(stop.height / CHECKPOINT_EVERY);
  const heights = Array.from({ length }, (_, i) => (i + 1) * CHECKPOINT_EVERY);
  const entries = await inSlices(mapSteps(heights, (height) => net.chain.ancestor(stop, height) as ChainEntry));
  const rows = await filters.rows(entries);
  if (rows)
    peer.send({
      command: "cfcheckpt",
      type: BASIC_FILTER_TYPE,
      stop: stop.hash,
      headers: rows.map(({ header }) => header),
    });
};
