/** `scanblocks`: finds the blocks that concern descriptors, with the blocks' filters. */
import type { Chain, ChainEntry } from "../../chain/types.ts";
import { filterMatches } from "../../indexes/basic-filter.ts";
import type { FilterIndex } from "../../indexes/types.ts";
import { hashText } from "../../primitives/hash.ts";
import { inSlices, mapSteps, TimeSlicer } from "../../time-slices.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { type Call, optional, param, withFields } from "../method.ts";
import { requireScanObjects, scanObjects, type WantedScripts, wantedScripts } from "../scan-objects.ts";
import { type Scan, Scans, scanAction } from "../scans.ts";
import { filtersOf, filterType, stillIndexing } from "./indexes.ts";

/** The number of filters read at once, and the number of scripts matched against a filter between two yields. */
const BATCH_SIZE = 200;
const SCRIPTS_AT_ONCE = 1000;

interface Request {
  readonly index: FilterIndex;
  readonly first: ChainEntry;
  readonly last: ChainEntry;
  /** Whether to check the blocks themselves: filters have a false positive rate of 1 in 784,931. */
  readonly isExact: boolean;
}

function rangeOf({ chain }: RpcContext, start = 0, stop = chain.tip.height): Pick<Request, "first" | "last"> {
  const [first, last] = [chain.at(start), chain.at(stop)];
  if (!first) throw new RpcError("misc", "Invalid start_height");
  if (!last || stop < start) throw new RpcError("misc", "Invalid stop_height");
  return { first, last };
}

const blockHasScript = async (chain: Chain, entry: ChainEntry, wanted: WantedScripts): Promise<boolean> => {
  const [block, spent = []] = await Promise.all([chain.block(entry), chain.spent(entry)]);
  if (!block) throw new RpcError("misc", "Block not available (not fully downloaded)");
  const outputs = [...block.transactions.map((tx) => tx.outputs), ...spent].flat();
  return outputs.some(({ script }) => wanted.has(script.toString("latin1")));
};

async function findBlocks({ chain }: RpcContext, request: Request, wanted: WantedScripts, scan: Scan): Promise<object> {
  const { index, first, last, isExact } = request;
  const scripts = await inSlices(mapSteps(wanted.keys(), (script) => Buffer.from(script, "latin1")));
  const found: string[] = [];
  const slicer = new TimeSlicer();
  const matches = async (filter: Buffer, { hash }: ChainEntry): Promise<boolean> => {
    for (let at = 0; at < scripts.length; at += SCRIPTS_AT_ONCE) {
      if (filterMatches(filter, hash, scripts.slice(at, at + SCRIPTS_AT_ONCE))) return true;
      if (slicer.isOver) await slicer.next();
    }
    return false;
  };
  const answer = (to: number, isComplete: boolean): object => ({
    from_height: first.height,
    to_height: to,
    relevant_blocks: found,
    completed: isComplete,
  });
  for (let from = first.height; from <= last.height; from += BATCH_SIZE) {
    const count = Math.min(BATCH_SIZE, last.height - from + 1);
    const entries = Array.from({ length: count }, (_, i) => chain.ancestor(last, from + i) as ChainEntry);
    const filters = await index.filters(entries);
    if (!filters) throw stillIndexing();
    for (const [i, entry] of entries.entries()) {
      if (scan.signal.aborted) return answer(Math.max(first.height, entry.height - 1), false);
      const isFound =
        (await matches(filters[i] as Buffer, entry)) && (!isExact || (await blockHasScript(chain, entry, wanted)));
      if (isFound) found.push(hashText(entry.hash));
    }
    const done = (from + count - first.height) / (last.height - first.height + 1);
    scan.status = { progress: Math.floor(100 * done), current_height: from + count - 1 };
  }
  return answer(last.height, true);
}

interface ScanParameters {
  readonly objects: readonly unknown[];
  readonly start: number | undefined;
  readonly stop: number | undefined;
  readonly type: string;
  readonly options: Readonly<Record<string, unknown>> | undefined;
}

async function run(context: RpcContext, values: ScanParameters, scan: Scan, call: Call): Promise<object> {
  const index = filtersOf(context, values.type);
  const { filter_false_positives: isExact = false } = values.options ?? {};
  if (typeof isExact !== "boolean") throw new RpcError("type", "filter_false_positives must be true or false");
  const range = rangeOf(context, values.start, values.stop);
  const wanted = await wantedScripts(values.objects, context.chain.network, call.signal);
  await index.caughtUp();
  return findBlocks(context, { index, ...range, isExact }, wanted, scan);
}

/** A function, so that each node gets its own `Scans`, which allows one scan at a time. */
export function blockScanMethods(): readonly RpcMethod[] {
  const scans = new Scans();
  return [
    rpc(
      "scanblocks",
      "Blockchain",
      "finds the blocks that match descriptors; needs BLOCKFILTERINDEX",
      {
        action: scanAction,
        scanobjects: optional(scanObjects),
        start_height: optional(param.integer("first block; default: 0")),
        stop_height: optional(param.integer("last block; default: the tip")),
        filtertype: filterType,
        options: withFields(
          optional(param.object("filter_false_positives: true leaves out blocks that only seem to match")),
          ["filter_false_positives"],
        ),
      },
      (context, { action, scanobjects, start_height: start, stop_height: stop, filtertype: type, options }, call) =>
        scans.dispatch(action, call, (scan) =>
          run(context, { objects: requireScanObjects(scanobjects), start, stop, type, options }, scan, call),
        ),
    ),
  ];
}
