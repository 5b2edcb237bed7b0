/** What must hold before a standby is promoted, and how much it then has. Pure. */

import { type Acceptance, formatTime, isAccepted, needing } from "@coracle/base";
import { quoted } from "@coracle/base/quote";
import { newestMoment, onPresentClock } from "../catalogue/coverage.ts";
import type { Catalogue } from "../catalogue/types.ts";
import { BackupError, MemberError } from "../errors.ts";
import type { Claim, Cut } from "../format/promotions.ts";
import type { OwnerRecord, PromotionKind } from "../format/records.ts";
import { inShard, shardsOf } from "../install/decide.ts";
import type { Member } from "../install/links.ts";
import { formatLocation } from "../location.ts";
import type { Advice } from "../succession/advice.ts";
import { attemptsOf, type Here } from "./attempts.ts";
import { areInStep, copiesOf, copyOf, whyUnable } from "./copies.ts";
import { EMPTY_SHARD, newestTip, shardsOfSource, silenceLimitMs } from "./next-step.ts";
import type { SourceArchive } from "./source-reader.ts";

/** Shards are archived apart, so one may wait this long for another to take its slots. */
const MAX_SHORTFALL_MS = 10_000;

export interface PromoteRequest extends Acceptance {
  readonly kind: PromotionKind;
  /** Where the promoted store will be archived. */
  readonly recordIn?: { readonly url: string };
}

export const refusal = (reason: string): BackupError => new BackupError("refused", `${reason} Nothing was promoted.`);

/** Copies are sealed, so they can follow no more, and their promotion can't be finished. */
export class DeadEndError extends BackupError {
  readonly advice: readonly Advice[] = [{ action: "recreate" }];

  constructor(message: string) {
    super("refused", message);
  }
}

/** Throws a `MemberError` if waiting may help. */
export function checkMembers(members: readonly Member[]): void {
  for (const member of members) {
    const { kind, standby } = member.status;
    const unable = whyUnable(member);
    if (unable !== undefined) throw kind === "waiting" ? refusal(unable) : new MemberError(unable.slice(0, -1));
    if (standby?.isClosed)
      throw new MemberError(`${member.id} opens its copy${standby.failure ? `: ${standby.failure}` : ""}`);
  }
}

export interface SourceCheck {
  /** The claims of earlier commands here, which have not got as far as sealing. */
  readonly earlier: readonly Claim[];
  /** Whether the source may be closed for one of them. */
  readonly isResumed: boolean;
  /** Who has the right to serve, and gets it back if the promotion fails. */
  readonly holder: Pick<Claim, "store" | "location">;
  /** Another store than the source, which `--close-other-store` closes. */
  readonly rival: Claim | undefined;
  readonly warnings: readonly string[];
}

export function checkSource(archive: SourceArchive, request: PromoteRequest, here: Here): SourceCheck {
  const { kind } = request;
  const { source, catalogues } = archive;
  const attempts = attemptsOf(archive, here);
  const { rival } = attempts;
  if (kind === "rehearsal") return { ...attempts, rival: undefined, warnings: [] };
  const mayClose = kind !== "planned" && isAccepted(request, "--close-other-store");
  const refuse = (reason: string) =>
    kind === "planned" ? refusal(reason) : needing(refusal(reason), "--close-other-store");
  if (source.fork && !mayClose) throw refuse(source.fork);
  const other = rival && `Store ${rival.store} in ${formatLocation(rival.location)}`;
  if (rival && !mayClose)
    throw refuse(
      `${other} has claimed the source's place at ${formatTime(rival.atMs)}. ${wayOnFrom(archive, rival)} ` +
        "If it is lost, promote with --close-other-store and without --planned. That closes it, and has none of its writes.",
    );
  const running = source.forkedStore ?? source.store;
  const cannotClose = whyUnclosable(catalogues.find(({ store }) => store === running)?.owners.at(-1));
  if (kind === "planned" && cannotClose)
    throw refusal(`${cannotClose}. Change that, or stop the source in order and promote without --planned.`);
  const warnings = [
    ...(rival
      ? [
          `This closes ${rival.store} in ${formatLocation(rival.location)}, which has claimed the source's place at ${formatTime(rival.atMs)}. None of its writes since then are here.`,
        ]
      : []),
    ...(source.forkedStore
      ? [`This closes store ${source.forkedStore}, which runs in the source's place. None of its own writes are here.`]
      : []),
    ...(cannotClose ? [`${cannotClose}. See to it that it does not return.`] : []),
  ];
  return { ...attempts, warnings };
}

function wayOnFrom({ source: { successor, ignored } }: SourceArchive, rival: Claim): string {
  if (ignored?.id === rival.id)
    return "The source ignores that claim. If it is not yours, overrule it there: see coracle status.";
  if (successor?.id !== rival.id) return "That promotion is not finished.";
  if (successor.isInArchive) return "This standby follows it once it has a base backup.";
  return `To follow it, run coracle up with --standby-of ${rival.url ? quoted(rival.url) : "and its archive"}.`;
}

function whyUnclosable({ canClose, closing }: Partial<OwnerRecord> = {}): string | undefined {
  if (closing === "off") return "The source has its closing turned off, with --backup-closing or backup.closing";
  return canClose || closing ? undefined : "The source's backup agent is older than 0.4.0, and can't close it";
}

/**
 * For how much longer the source counts as alive. The members know since when nothing has arrived, so the two clusters'
 * clocks need not agree. But a replica of the bucket that stalls looks like a dead source.
 */
export function aliveForMs(catalogue: Catalogue, members: readonly Member[]): number {
  const tip = newestTip(catalogue);
  const current = copiesOf(members, catalogue.store).filter(({ untilMs }) => untilMs >= tip.untilMs);
  return silenceLimitMs(tip) - Math.max(0, ...current.map(({ stillMs }) => stillMs));
}

const tipsOf = (catalogue: Catalogue, shard: number) =>
  onPresentClock(catalogue).branches.flatMap((branch) =>
    branch.shard === shard ? { ...branch.tip, timeline: branch.timeline } : [],
  );

/** What the members have. Throws unless that is the same within each shard, and of one store. */
export function cutOf(members: readonly Member[], catalogue: Catalogue | undefined): Cut {
  const [first, ...others] = copiesOf(members);
  const odd = shardsOf(members).find((shard) => !areInStep(inShard(members, shard)));
  if (!first || odd !== undefined || others.some(({ store }) => store !== first.store)) {
    const describe = (member: Member) => {
      const copy = copyOf(member);
      return `${member.id} has ${copy ? `store ${copy.store} up to entry ${copy.position.index}` : "no copy"}`;
    };
    const listed = odd === undefined ? members : inShard(members, odd);
    throw refusal(
      `The members' copies differ, and the archive can't make them equal: ${listed.map(describe).join(", ")}.`,
    );
  }
  const shards = shardsOf(members).flatMap((shard) => {
    const copies = copiesOf(inShard(members, shard));
    const [{ timeline, position } = first] = copies;
    const tip =
      catalogue &&
      tipsOf(catalogue, shard).findLast((each) => each.timeline === timeline && each.position.index === position.index);
    const untilMs = Math.max(...copies.map((copy) => copy.untilMs));
    return timeline === EMPTY_SHARD ? [] : { shard, timeline, position, untilMs, writtenMs: tip?.writtenMs ?? 0 };
  });
  return { store: first.store, shards };
}

/** The shards of `wanted` of which the cut has less. */
export const shortOf = (cut: Cut, wanted: Cut["shards"]): number[] =>
  wanted.flatMap(({ shard, timeline, position }) => {
    const end = cut.shards.find((each) => each.shard === shard);
    return end?.timeline === timeline && end.position.index >= position.index ? [] : shard;
  });

/** What the archive has beyond the cut, as sentences. */
export function shortfallsOf(cut: Cut, catalogue: Catalogue): string[] {
  return shardsOfSource(catalogue).flatMap((shard) => {
    const [end, tip] = [cut.shards.find((each) => each.shard === shard), tipsOf(catalogue, shard).at(-1)];
    if (!end) return `The standby lacks the source's shard ${shard}.`;
    if (!tip || tip.writtenMs - end.untilMs <= MAX_SHORTFALL_MS) return [];
    return `Shard ${shard} ends at ${formatTime(end.untilMs)}, but the archive has writes until ${formatTime(tip.writtenMs)}.`;
  });
}

/** Of the shards that the source still had. A removed one has nothing that the others lack. */
export function completeAtMsOf({ shards }: Cut, catalogue: Catalogue | undefined): number {
  const present = shards.filter(({ shard }) => !catalogue || shardsOfSource(catalogue).includes(shard));
  return Math.min(...(present.length > 0 ? present : shards).map(({ untilMs }) => untilMs));
}

/** Where the shard ends that the archive has least of. */
export function oldestEnd(catalogue: Catalogue): number {
  return Math.min(...shardsOfSource(catalogue).map((shard) => newestMoment(catalogue, shard) ?? 0));
}
