/** Sends a base backup, or the log, to members that need the same. The archive is read once for all of them. */

import { formatBytes } from "@coracle/base";
import { sizeOf } from "../catalogue/coverage.ts";
import type { Base, Branch } from "../catalogue/types.ts";
import { BackupError } from "../errors.ts";
import { spanId } from "../format/names.ts";
import { piecesOf } from "../install/feed.ts";
import type { Link } from "../install/links.ts";
import { covers, encodeLog, PIECE_BYTES } from "../install/protocol.ts";
import type { CopyOrigin, CopyState } from "../install/standby-protocol.ts";
import { collect } from "../prefetch.ts";
import { HistoryReader } from "../recovery/history.ts";
import { type ReadAccess, readLog } from "../recovery/read-log.ts";
import type { LogEntry, ShardFacts } from "../source.ts";
import type { StandbyContext } from "./context.ts";
import { copyOf } from "./copies.ts";

/** A member answers only once it has applied a batch. */
const MAX_BATCH_ENTRIES = 4096;
const EMPTY_BASE = { position: { epoch: 0, index: 0 }, timeMs: 0, digest: "", summary: "", isEmpty: true, files: [] };

export interface Sender extends ReadAccess, Pick<StandbyContext, "system" | "runtime"> {
  readonly token: string | undefined;
  /** As of now. */
  shards(): readonly ShardFacts[];
}

/** Resolves with the members that have answered. The others have lost their links. */
async function callEach(links: readonly Link[], call: (link: Link) => Promise<void>): Promise<Link[]> {
  const results = await Promise.allSettled(links.map(call));
  return links.filter((_, at) => results[at]?.status === "fulfilled");
}

/** Resolves once no member loads it any more. Their states say how that has ended. */
export async function sendBase(sender: Sender, given: readonly Link[], origin: CopyOrigin, stored: Base | undefined) {
  const route = stored && { base: stored, branch: undefined, fromMs: 0, toMs: 0 };
  const history = route && new HistoryReader({ ...sender, log() {} }, route, { timeMs: 0 }).history;
  const base = history?.base ?? EMPTY_BASE;
  if (stored) checkRoom(given, origin, sender.system.install.neededBytes(base, sizeOf(stored)));
  const nextOf = ({ status }: Link) => (status.standby?.next?.base === origin.base ? status.standby.next : undefined);
  const isLoading = (link: Link) => nextOf(link)?.done !== undefined;
  // A piece for no part waits for the member like any other.
  const settle = async (link: Link, request: Promise<void>): Promise<void> => {
    for (await request; isLoading(link) && !nextOf(link)?.wanted;)
      await link.call("base-piece", { base: origin.base, part: "", offset: 0 });
  };
  const begin = (link: Link) =>
    link.call("load", { token: sender.token, origin, base, replaces: copyOf(link)?.number });
  let links = await callEach(given, (link) => settle(link, begin(link)));
  const wantedOf = (link: Link) => nextOf(link)?.wanted;
  for (
    let part = links.map(wantedOf).find(Boolean)?.part;
    history && part;
    part = links.map(wantedOf).find(Boolean)?.part
  )
    for await (const piece of piecesOf(part, history.read(String(part)))) {
      const request = { base: origin.base, part, offset: piece.offset };
      const send = async (link: Link): Promise<void> => {
        if (covers(piece, wantedOf(link))) await settle(link, link.call("base-piece", request, piece.bytes));
      };
      links = (await callEach(links, send)).filter(isLoading);
      if (links.length === 0) return;
    }
}

function checkRoom(links: readonly Link[], { base }: CopyOrigin, neededBytes: number): void {
  const small = links.find(({ status }) => status.standby?.next?.base !== base && status.roomBytes < neededBytes);
  if (!small) return;
  const beside = copyOf(small) ? " beside its present copy" : "";
  throw new BackupError(
    "full",
    `${small.id} needs ${formatBytes(neededBytes)} for a base backup${beside}, but has room for ${formatBytes(Math.max(0, small.status.roomBytes))}. Enlarge its volume.`,
  );
}

/** Takes members whose copies are all like `from` to the branch's tip. Leaves behind those that don't take a batch. */
export async function sendLog(sender: Sender, given: readonly Link[], from: CopyState, branch: Branch): Promise<void> {
  const { spans, tip } = branch;
  let [links, afterIndex] = [given, from.position.index];
  const send = async (entries: readonly LogEntry[]): Promise<void> => {
    const lastIndex = afterIndex + entries.length;
    const isAtTip = lastIndex === tip.position.index;
    const span = isAtTip ? spans.at(-1) : spans.findLast(({ after }) => after.index < lastIndex);
    const [bytes = Buffer.alloc(0)] = await collect(encodeLog(once(entries)));
    const request = {
      ...{ token: sender.token, afterIndex, batch: sender.runtime.newId(), sizeBytes: bytes.length },
      span: span && spanId(span),
      // The next entry may be of the same millisecond.
      untilMs: isAtTip ? tip.untilMs : Math.floor((entries.at(-1)?.timeMs ?? 0) - 1),
      shards: sender.shards(),
    };
    const append = async (link: Link): Promise<void> => {
      const copy = copyOf(link)?.number ?? 0;
      for (let offset = 0; offset === 0 || offset < bytes.length; offset += PIECE_BYTES)
        await link.call("append", { ...request, copy, offset }, bytes.subarray(offset, offset + PIECE_BYTES));
    };
    links = (await callEach(links, append)).filter((link) => copyOf(link)?.position.index === lastIndex);
    afterIndex = lastIndex;
  };
  if (afterIndex === tip.position.index) return send([]);
  const bounds = { afterIndex, lastIndex: tip.position.index, timeMs: Infinity };
  for await (const entries of readLog(sender, branch, bounds, 0))
    for (const batch of batchesOf(entries.slice(0, tip.position.index - afterIndex))) {
      await send(batch);
      if (links.length === 0) return;
    }
}

async function* once<T>(item: T): AsyncGenerator<T> {
  yield item;
}

function* batchesOf(entries: readonly LogEntry[]): Generator<readonly LogEntry[]> {
  let [start, sizeBytes] = [0, 0];
  for (const [at, { data }] of entries.entries()) {
    sizeBytes += data.length;
    if (at + 1 < entries.length && sizeBytes < PIECE_BYTES && at + 1 - start < MAX_BATCH_ENTRIES) continue;
    yield entries.slice(start, at + 1);
    [start, sizeBytes] = [at + 1, 0];
  }
}

/** Entries carry their times, so two histories don't have the same one after they have parted. */
export async function haveSameEntry(access: ReadAccess, branches: readonly Branch[], index: number): Promise<boolean> {
  const read = async (branch: Branch) => {
    const bounds = { afterIndex: index - 1, lastIndex: index, timeMs: Infinity };
    return (await collect(readLog(access, branch, bounds, 0))).flat()[0]?.data;
  };
  const [first, ...others] = await Promise.all(branches.map(read));
  return first !== undefined && others.every((data) => data && Buffer.compare(first, data) === 0);
}
