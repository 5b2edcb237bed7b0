/**
 * Checks that the objects of the catalogue exist, which takes listings and no key. What is missing is recorded, so that
 * no reader offers the moments that depend on it. The record goes again if the object comes back.
 */
import { continues } from "../catalogue/branches.ts";
import { withLostBases } from "../catalogue/coverage.ts";
import { type Access, findLostRanges, isAbsent, listSegments } from "../catalogue/load.ts";
import type { Catalogue } from "../catalogue/types.ts";
import {
  baseFolder,
  type Hole,
  holeKey,
  lostKey,
  manifestKey,
  type Span,
  spanFolder,
  spanId,
  spanKey,
} from "../format/names.ts";
import { noBytes } from "../format/objects.ts";
import type { Segment } from "../format/segment.ts";

/** Of the spans before the newest base backup. At this rate, a busy shard's week is checked in about six hours. */
const OLDER_SPANS_PER_ROUND = 8;

export interface Audit {
  /** A sentence for each loss that was not recorded before. */
  readonly losses: readonly string[];
  readonly hasChanged: boolean;
}

interface Finding {
  /** The record's key. */
  readonly key: string;
  /** The catalogue's object that lists what is missing. */
  readonly listedBy: string;
  readonly text: string;
}

interface Extent {
  readonly span: Span;
  readonly endIndex: number;
  readonly isCurrent: boolean;
}

/** Checks all base backups, the log since the newest, and a part of the older log that moves on with each `round`. */
export async function audit(access: Access, catalogue: Catalogue, round: number): Promise<Audit> {
  const { root, holes, unreadableBases } = catalogue;
  const { destination, signal } = access;
  const found = await findLostBases(access, catalogue);
  const recorded = unreadableBases.flatMap(({ lost }) => (lost ? lostKey(root, lost) : []));
  for (const { span, endIndex } of extentsToCheck(catalogue, round)) {
    recorded.push(...holes.filter((hole) => spanId(hole) === spanId(span)).map((hole) => holeKey(root, hole)));
    for (const hole of holesIn(span, await listSegments(access, root, span), endIndex)) {
      const text = `The segment with entry ${hole.afterIndex + 1} is missing from ${spanFolder(root, span)}.`;
      found.push({ key: holeKey(root, hole), listedBy: spanKey(root, span), text });
    }
  }
  const losses: string[] = [];
  for (const { key, listedBy, text } of found) {
    // Another agent's retention may have deleted it meanwhile.
    if (recorded.includes(key) || (await isAbsent(access, listedBy))) continue;
    await destination.put(key, noBytes, signal);
    losses.push(text);
  }
  const healed = recorded.filter((key) => !found.some((finding) => finding.key === key));
  if (healed.length > 0) await destination.delete(healed, signal);
  return { losses: [...new Set(losses)], hasChanged: losses.length + healed.length > 0 };
}

async function findLostBases(access: Access, catalogue: Catalogue): Promise<Finding[]> {
  const { destination, signal } = access;
  const { root, bases } = withLostBases(catalogue);
  const lostRangeOf = bases.some(({ blocks }) => blocks) ? await findLostRanges(access, root) : undefined;
  const sizes = new Map<string, number>();
  for await (const { key, sizeBytes } of destination.list(`${root}bases/`, { signal })) sizes.set(key, sizeBytes);
  return bases.flatMap((base) => {
    const folder = baseFolder(root, base);
    const file = base.files.find(({ name, sizeBytes }) => sizes.get(folder + name) !== sizeBytes);
    const lost = file ? folder + file.name : lostRangeOf?.(base);
    if (!lost) return [];
    const text = `The object ${lost} is missing or truncated.`;
    return { key: lostKey(root, base), listedBy: manifestKey(root, base), text };
  });
}

function extentsToCheck({ branches, bases, holes }: Catalogue, round: number): Extent[] {
  const extents = new Map<Span, Extent>();
  for (const branch of branches) {
    const baseIndex = bases.findLast((base) => continues(branch, base))?.facts.position.index ?? Infinity;
    for (const [at, span] of branch.spans.entries()) {
      const endIndex = (branch.spans[at + 1]?.after ?? branch.tip.position).index;
      const isCurrent = endIndex > baseIndex || holes.some((hole) => spanId(hole) === spanId(span));
      if (endIndex > (extents.get(span)?.endIndex ?? span.after.index))
        extents.set(span, { span, endIndex, isCurrent });
    }
  }
  const older = [...extents.values()].filter(({ isCurrent }) => !isCurrent);
  const rounds = Math.ceil(older.length / OLDER_SPANS_PER_ROUND);
  return [
    ...[...extents.values()].filter(({ isCurrent }) => isCurrent),
    ...older.filter((_, at) => at % rounds === round % rounds),
  ];
}

/** A missing heartbeat has no entries, and leaves no hole. */
function holesIn({ writer, number, after, fromMs }: Span, segments: readonly Segment[], endIndex: number): Hole[] {
  const holes: Hole[] = [];
  let last = { lastIndex: after.index, untilMs: fromMs };
  // Later segments were written after the catalogue was read, so the listing may have skipped one.
  const listed = segments.filter(({ lastIndex }) => lastIndex <= endIndex);
  for (const next of [...listed, { afterIndex: endIndex, lastIndex: endIndex, untilMs: 0 }]) {
    if (next.afterIndex > last.lastIndex)
      holes.push({ writer, number, afterIndex: last.lastIndex, lastIndex: next.afterIndex, fromMs: last.untilMs });
    last = next;
  }
  return holes;
}
