/** Checks incoming headers and blocks and adds them to the header tree, or returns the reason for rejecting them. */
import { limits } from "../limits/limits.ts";
import { type Block, type BlockHeader, blockHash, blockTotalSize } from "../primitives/block.ts";
import { hashKey, hashText } from "../primitives/hash.ts";
import type { ChainActivator } from "./activation.ts";
import type { DiskWatch } from "./disk-watch.ts";
import type { Lookahead } from "./lookahead.ts";
import { isPruned } from "./prune/mode.ts";
import { marksHashInvalid, type Rules, refuse, toRejection } from "./rules.ts";
import { blockRows, type ChainStore, forgetHeader, headerRow, sideHeaderRow } from "./store/chain-store.ts";
import { Entry } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";
import type { AddOptions, BlockResult, HeadersResult, Rejection } from "./types.ts";

export interface BlockAcceptorDependencies {
  readonly tree: HeaderTree;
  readonly store: ChainStore;
  readonly activation: ChainActivator;
  readonly disk: DiskWatch;
  readonly rules: Rules;
  readonly lookahead: Lookahead;
  readonly maxSideHeaders: number;
  readonly maxHeadersAhead: number;
  /** Whether the node waits for a UTXO snapshot. Headers may then run further ahead than `maxHeadersAhead`. */
  readonly awaitsSnapshot: () => boolean;
  readonly nowSeconds: () => number;
}

export const MAX_HEADERS = 2000;
const HEADER_ROW_BYTES = 256;
/** How far above the tip a block may be that nobody requested. */
const MAX_UNREQUESTED_AHEAD = 288;

const diskFull = (): Rejection => refuse("refused", "disk-full", "this node's disk is full");

export class BlockAcceptor {
  readonly #deps: BlockAcceptorDependencies;

  constructor(deps: BlockAcceptorDependencies) {
    this.#deps = deps;
  }

  async headers(headers: readonly BlockHeader[]): Promise<HeadersResult> {
    const { tree, disk } = this.#deps;
    if (headers.length > MAX_HEADERS) return refuse("invalid", "too-many-headers");
    if (!(await disk.hasRoom(headers.length * HEADER_ROW_BYTES))) return diskFull();
    const added = new Map<string, readonly [Entry, BlockHeader]>();
    let last: Entry | undefined;
    let rejection: Rejection | undefined;
    for (const header of headers) {
      const isNext = last === undefined || header.previous.equals(last.hash);
      const entry = isNext ? this.#acceptHeader(header, added) : refuse("invalid", "non-continuous-headers");
      if (!(entry instanceof Entry)) {
        rejection = entry;
        break;
      }
      last = entry;
    }
    const newHeaders = [...added.values()];
    const limitRejection = await this.#add(newHeaders);
    if (limitRejection) return limitRejection;
    return rejection ? { ...rejection, last } : { ok: true, last: last ?? tree.genesis, added: newHeaders.length };
  }

  async block(block: Block, { requested = true, moreFollow }: AddOptions): Promise<BlockResult> {
    const { tree, lookahead, store, disk, activation } = this.#deps;
    const added = new Map<string, readonly [Entry, BlockHeader]>();
    const entry = this.#acceptHeader(block.header, added);
    if (!(entry instanceof Entry)) return entry;
    if (entry.hasBlock || isPruned(entry)) return { ok: true, entry, isNew: false };
    if (!requested && (entry.work < tree.tip.work || entry.height > tree.tip.height + MAX_UNREQUESTED_AHEAD)) {
      // Its header is worth keeping: the block may be wanted once its branch has more work.
      return (await this.#add([...added.values()])) ?? refuse("refused", "unrequested", "of no use now");
    }
    if (!(await disk.hasRoom(4 * blockTotalSize(block)))) return diskFull();
    const parent = entry.parent as Entry;
    const verdict = lookahead.checkBlock(block, parent);
    const limitRejection = await this.#add([...added.values()]);
    if (verdict) {
      if (!limitRejection && marksHashInvalid(verdict)) await activation.fail(entry);
      return toRejection(verdict);
    }
    if (limitRejection) return limitRejection;
    if (parent === tree.tip) {
      const invalid = await activation.extend(entry, block, moreFollow);
      if (!invalid) return { ok: true, entry, isNew: true };
      if (marksHashInvalid(invalid)) await activation.fail(entry);
      return toRejection(invalid);
    }
    // The block will be read from disk again when it is connected, so this copy is no longer needed.
    lookahead.forget(block);
    await store.database.write([...blockRows(entry, block)], { durable: false });
    tree.blockStored(entry, block.transactions.length);
    await activation.run();
    const refusal = activation.refusalOf(entry);
    if (refusal) return toRejection(refusal);
    return entry.isInvalid
      ? refuse("invalid", "duplicate-invalid", "the block was found invalid")
      : { ok: true, entry, isNew: true };
  }

  /** The entry of a header. If it is new, it is also put into `added`. */
  #acceptHeader(header: BlockHeader, added: Map<string, readonly [Entry, BlockHeader]>): Entry | Rejection {
    const { tree, rules, nowSeconds } = this.#deps;
    const key = hashKey(blockHash(header));
    const known = tree.get(key) ?? added.get(key)?.[0];
    if (known) return known.isInvalid ? refuse("invalid", "duplicate-invalid", "known to be invalid") : known;
    const parentKey = hashKey(header.previous);
    const parent = added.get(parentKey)?.[0] ?? tree.get(parentKey);
    if (!parent) return refuse("unknown", "prev-blk-not-found", hashText(header.previous));
    if (parent.isInvalid) return refuse("invalid", "bad-prevblk", "its parent is known to be invalid");
    const verdict = rules.checkHeader(header, parent, nowSeconds());
    if (verdict) return toRejection(verdict);
    const entry = new Entry(header, parent);
    added.set(key, [entry, header]);
    return entry;
  }

  /**
   * Writes new headers to disk, then to memory, so that both stay unchanged if the disk fails. The parent of the first
   * must be in the tree.
   */
  async #add(newHeaders: readonly (readonly [Entry, BlockHeader])[]): Promise<Rejection | undefined> {
    const { tree, store } = this.#deps;
    const [first, last] = [newHeaders[0]?.[0], newHeaders.at(-1)?.[0]];
    if (!first || !last) return undefined;
    const full = await this.#makeRoom(first.parent as Entry, last, newHeaders.length);
    if (full) return full;
    const rows = newHeaders.map(([entry, header]) => headerRow(entry, header));
    for (const [entry] of newHeaders) if (entry.height < tree.archivedCount) rows.push(sideHeaderRow(entry));
    await store.database.write(rows, { durable: false, canWait: true });
    for (const [entry] of newHeaders) tree.add(entry);
    return undefined;
  }

  /** Enforces the limits on headers (see `HeaderTree`), if need be by forgetting side branches. */
  async #makeRoom(parent: Entry, last: Entry, count: number): Promise<Rejection | undefined> {
    const { tree, store, maxSideHeaders, maxHeadersAhead, awaitsSnapshot } = this.#deps;
    if (last.work > tree.best.work) {
      const headersAhead = last.height - tree.fork(parent).height;
      const isNear = headersAhead <= maxHeadersAhead || (awaitsSnapshot() && headersAhead <= limits.headers);
      return isNear
        ? undefined
        : refuse("refused", "too-far-ahead", "more headers ahead of their blocks than this node keeps");
    }
    for (const which of ["weak", "all"] as const) {
      if (tree.sideCount + count <= maxSideHeaders) return undefined;
      await store.database.write(tree.forget(which, parent).flatMap(forgetHeader), { durable: false });
    }
    if (tree.sideCount + count <= maxSideHeaders) return undefined;
    return refuse("refused", "too-many-side-headers", "more branches with little work than this node keeps");
  }
}
