/** What `promote` does to a store that is no standby: it claims its place back, or makes a rehearsal the real store. */
import { type Acceptance, formatTime, isAccepted, messageOf, needing } from "@coracle/base";
import { quoted } from "@coracle/base/quote";
import { SOURCE_TIMEOUT_MS } from "../agent/context.ts";
import { type Runtime, within } from "../agent/runtime.ts";
import { claimedAtMs, lastSeenMs, placeOf, promotionOf } from "../catalogue/lineage.ts";
import { loadCatalogues } from "../catalogue/load.ts";
import type { Catalogue } from "../catalogue/types.ts";
import type { Destination } from "../destination/types.ts";
import { BackupError, isBackupError } from "../errors.ts";
import { diskIdOf } from "../format/names.ts";
import type { Claim, PromotionFacts, Promotions } from "../format/promotions.ts";
import type { PromotionKind } from "../format/records.ts";
import { formatLocation, isElsewhere, isSamePlace, type Location } from "../location.ts";
import type { BackupSource, ClosedState } from "../source.ts";
import { entriesBeyond } from "../succession/lacks.ts";
import { closedSince, type Note, noteIn, withNews } from "../succession/memory.ts";
import { isKeptRehearsal, judgeOwn, type OwnVerdict, type Trust } from "../succession/obey.ts";
import { PromotionRecords, promotionsOf, recordsIn } from "../succession/records.ts";
import { signatureChecker, signed } from "../succession/signatures.ts";
import { afterAll, closingClaimOf, isCompleted, whoServes } from "../succession/who-serves.ts";
import { MINUTE_MS } from "../units.ts";
import type { PromoteResult } from "./status.ts";

/** A command that may do without the archive waits no longer for a bucket. */
const FORCED_TIMEOUT_MS = 8000;
/** A living agent writes every 30 seconds. The rest is for the clocks. */
const SILENT_AFTER_MS = 3 * MINUTE_MS;

export interface ReopenContext {
  readonly system: string;
  /** The store's own archive. */
  readonly destination: Destination;
  /** The archive that it has followed as a standby. */
  readonly parentDestination?: Destination | undefined;
  readonly source: Pick<BackupSource, "describe" | "setClosed" | "closedState">;
  /** What the members keep of their promotion. */
  readonly facts?: PromotionFacts | undefined;
  readonly trust: Trust;
  readonly identities: readonly string[];
  /** Their public keys. */
  readonly recipients: readonly string[];
  readonly location: Location;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

export interface ReopenOrder extends Acceptance {
  readonly kind: PromotionKind;
  readonly isDryRun: boolean;
  readonly keepsRehearsal?: boolean | undefined;
}

interface Archive {
  readonly records: PromotionRecords;
  readonly promotions: Promotions;
  readonly catalogues: readonly Catalogue[];
}

interface Findings {
  readonly store: string;
  readonly members: ClosedState | undefined;
  readonly verdict: OwnVerdict;
  /** Those that could be read, and why the others could not. */
  readonly archives: readonly Archive[];
  readonly problems: readonly string[];
  readonly hasOwnArchive: boolean;
  readonly kind: PromotionKind | null;
  readonly parent: string | null;
}

/** What is to be done, as the members' note. Without `news`, they are only opened. */
interface Plan {
  readonly news?: Partial<Note>;
  readonly outcome: "reopened" | "repeated" | "promoted";
  readonly effects: readonly string[];
  readonly closes?: string | undefined;
}

const refusal = (reason: string): BackupError => new BackupError("refused", `${reason} Nothing was changed.`);

const mayCloseOther = (order: ReopenOrder): boolean => isAccepted(order, "--close-other-store");
const mayLackArchive = (order: ReopenOrder): boolean => isAccepted(order, "--without-archive");

export async function reopen(context: ReopenContext, order: ReopenOrder): Promise<PromoteResult> {
  const found = await look(context, order);
  const { store, parent, members } = found;
  const { news, outcome, effects, closes } = planFor(context, found, order);
  if (news?.claim) requireArchives(found, order);
  const published = news && !order.isDryRun ? await publish(context, found, news, order) : undefined;
  const problems = [...found.problems, ...(published?.problems ?? [])];
  const warnings = news?.claim ? [...effects, ...problems.map((problem) => `${problem} ${UNTOLD}`)] : [];
  const kind = outcome === "promoted" ? "failover" : found.kind;
  const result = { kind, store, parent, completeAtMs: null, maxLossMs: null, warnings, closes };
  const [is, would] = {
    reopened: [`Store ${store} is open again.`, `Store ${store} would be opened again.`],
    promoted: [`The rehearsal ${store} is now the real store.`, `The rehearsal ${store} would become the real store.`],
    repeated: [],
  }[outcome];
  const textOf = (lead: string | undefined) => [lead ?? [], news?.claim ? warnings : effects].flat().join(" ");
  if (order.isDryRun) return { ...result, outcome: "dry-run", text: textOf(would) };
  const note = published && withNews(members, published.news);
  // Members of release 0.4.0 don't say whether they are closed.
  if (outcome !== "repeated" || (!members && (mayCloseOther(order) || found.verdict.promotions.claim.length > 0)))
    await askMembers(context, async (signal) => context.source.setClosed?.(undefined, signal, note));
  return { ...result, outcome, text: textOf(is) };
}

const UNTOLD = "Other stores learn of this only once the agent can write there. Until then, stop them yourself.";

const askMembers = <T>(context: ReopenContext, call: (signal: AbortSignal) => Promise<T>): Promise<T> =>
  within(context, 3 * SOURCE_TIMEOUT_MS, call);

async function look(context: ReopenContext, order: ReopenOrder): Promise<Findings> {
  const { system, source, destination, parentDestination, location, runtime, trust, facts, identities } = context;
  const { store: diskId } = await askMembers(context, (signal) => source.describe(signal));
  const members = await askMembers(context, async (signal) => source.closedState?.(signal));
  const problems: string[] = [];
  const read = (each: Destination): Promise<Archive | undefined> =>
    within(context, mayLackArchive(order) ? FORCED_TIMEOUT_MS : MINUTE_MS, async (signal) => {
      const promotions = await new PromotionRecords({ destination: each, signal }, system).load();
      const records = new PromotionRecords({ destination: each, signal: context.signal, identities }, system);
      return { records, promotions, catalogues: await loadCatalogues({ destination: each, signal }, system) };
    }).catch((error: unknown) => void problems.push(`The archive ${each.url} can't be read: ${messageOf(error)}`));
  const isApart = parentDestination && parentDestination.url !== destination.url;
  const [inOwn, inParent] = await Promise.all([read(destination), isApart ? read(parentDestination) : undefined]);
  context.signal.throwIfAborted();
  const archives = [inParent ?? [], inOwn ?? []].flat();
  const [own] = (inOwn?.catalogues ?? [])
    .filter((each) => diskIdOf(each.store) === diskId && !isElsewhere(placeOf(each), location))
    .sort((a, b) => claimedAtMs(b) - claimedAtMs(a));
  const [store, promotions] = [
    own?.store ?? diskId,
    promotionsOf(archives.flatMap((each) => recordsIn(each.promotions))),
  ];
  const verdict = judgeOwn({
    ...{ catalogues: inOwn?.catalogues ?? [], promotions, nowMs: runtime.wallMs(), store, location, members, facts },
    closing: trust.closing,
    signed: await signatureChecker(system, trust.keys)([...promotions.claim, ...promotions.promoted]),
  });
  const recorded = own && promotionOf(own);
  const kind = isKeptRehearsal({ facts, members }) ? "failover" : (recorded?.promotion ?? facts?.kind ?? null);
  const parent = recorded?.store ?? facts?.cut.store ?? null;
  return { store, members, verdict, archives, problems, hasOwnArchive: inOwn !== undefined, kind, parent };
}

function planFor(context: ReopenContext, found: Findings, order: ReopenOrder): Plan {
  const { store, members, verdict, kind, hasOwnArchive } = found;
  const other = closingClaimOf(verdict) ?? verdict.ignored;
  if (kind === "rehearsal" && order.kind !== "rehearsal" && (order.keepsRehearsal || !other))
    return planForRehearsal(context, found, order);
  if (order.kind === "rehearsal" && kind !== "rehearsal")
    throw refusal(`Store ${store} is no standby, so it can't be rehearsed. What is written to it is real.`);
  // Only the archive tells whether another store has taken over, or whether a promotion can still be called off.
  if (!hasOwnArchive && !(mayLackArchive(order) && mayCloseOther(order)))
    throw new BackupError(
      "unavailable",
      `${found.problems.join(" ")} If no other store serves in this one's place, open it with --without-archive --close-other-store. Nothing was changed.`,
    );
  if (other && !isCompleted(verdict.promotions, other) && !mayCloseOther(order)) return callOff(context, found, other);
  if (other) return takeOver(context, found, other, order);
  if (members?.reason !== undefined) {
    if (hasOwnArchive && !verdict.isUnexplained) return { outcome: "reopened", effects: [] };
    if (!mayCloseOther(order))
      throw refusal(
        `Store ${store} is closed: ${members.reason}. The archive has no such claim. If no other store serves, add --close-other-store.`,
      );
    const effects = [`It was closed because ${members.reason}. That store's writes are not here.`];
    return { outcome: "reopened", news: claimOf(context, found), effects };
  }
  // It was opened without a key, so the other store has not closed.
  const { claim } = noteIn(members);
  if (mayCloseOther(order) && claim && !claim.signatures && context.identities.length > 0 && hasOwnArchive)
    return {
      outcome: "reopened",
      news: claimOf(context, found),
      effects: ["Its claim is signed, so that other stores close for it."],
    };
  if (verdict.promotions.claim.length === 0 && !kind && !mayCloseOther(order))
    throw new BackupError("refused", `Store ${store} is no standby, and none has closed it.`);
  const promoted =
    kind === "rehearsal" ? "is a rehearsal already" : kind ? "is promoted already, and is open" : "is open";
  const known = found.problems.length === 0 ? "No other store has taken its place." : found.problems.join(" ");
  return { outcome: "repeated", effects: [`Store ${store} ${promoted}. ${known} Nothing is left to do.`] };
}

/** Another store learns of a claim only from its archive. */
function requireArchives({ problems }: Findings, order: ReopenOrder): void {
  if (problems.length > 0 && !mayLackArchive(order))
    throw needing(refusal(`${problems.join(" ")} --without-archive goes on without it.`), "--without-archive");
}

type Named = Pick<Claim, "store" | "location">;

const nameOf = ({ store, location }: Named): string => `${store} in ${formatLocation(location)}`;

function claimOf(context: ReopenContext, found: Findings, parents: readonly string[] = []) {
  const { runtime, location, destination } = context;
  const { store, members, verdict, hasOwnArchive } = found;
  const atMs = afterAll([...verdict.promotions.claim, ...[closedSince(members) ?? []].flat()], runtime.wallMs());
  const line = [...new Set([...verdict.line, ...parents])];
  // Only the archive knows whether these disks are the store of their id, or a copy of it. The agent fills that in.
  const claim = { atMs, id: runtime.newId(), store, location, url: destination.url, line: hasOwnArchive ? line : [] };
  return { line, claim };
}

function callOff(context: ReopenContext, found: Findings, last: Claim): Plan {
  const claims = found.verdict.pending.length > 0 ? found.verdict.pending : [last];
  return {
    outcome: "reopened",
    news: { endings: [{ ...claimOf(context, found).claim, callsOff: claims.map(({ id }) => id) }] },
    effects: claims.map((claim) => `The promotion of ${nameOf(claim)} is called off.`),
  };
}

function takeOver(context: ReopenContext, found: Findings, other: Claim, order: ReopenOrder): Plan {
  const { system, location } = context;
  const isGone = isSamePlace(other.location, location);
  const wayBack = `To move back, make this one its standby with coracle up ${system} --standby-of ${other.url ? quoted(other.url) : "URL"}. `;
  if (!mayCloseOther(order))
    throw refusal(
      `Store ${nameOf(other)} has taken this one's place, and has the newer writes. ${isGone ? "" : wayBack}` +
        "--close-other-store opens this store without those writes, and closes that one.",
    );
  const effect = isGone ? `Store ${other.store} ran here before` : closingEffect(context, found, other);
  return {
    outcome: "reopened",
    news: claimOf(context, found),
    closes: other.store,
    effects: [
      `${effect}, and its writes are not here. To get them, keep clients away, and restore its backups with --store ${other.store}.`,
    ],
  };
}

/** Throws if a store that may be serving would not close for want of a signature. */
function closingEffect({ trust, recipients, runtime }: ReopenContext, found: Findings, other: Named): string {
  const catalogue = found.archives
    .flatMap(({ catalogues }) => catalogues)
    .findLast(({ store }) => store === other.store);
  const owner = catalogue?.owners.at(-1);
  const closing = owner ? (owner.closing ?? "any") : trust.closing;
  // A promoted store has its source's keys, unless the operator has chosen others.
  const keys = catalogue?.bases.at(-1)?.recipients ?? trust.keys;
  const hasKey = recipients.some((key) => keys.length === 0 || keys.includes(key));
  if (closing === "any" || (closing === "signed" && hasKey))
    return catalogue
      ? `Store ${nameOf(other)} closes itself`
      : `Store ${nameOf(other)} closes itself only if it has this store's settings, so see its status`;
  const isSilent = catalogue && runtime.wallMs() - lastSeenMs(catalogue) > SILENT_AFTER_MS;
  const mayServe = !isSilent && other === found.verdict.successor && found.hasOwnArchive;
  if (closing === "signed" && mayServe)
    throw refusal(
      `Store ${nameOf(other)} closes only for somebody who can read its backups. Name their private key with --backup-key FILE.`,
    );
  return `Store ${nameOf(other)} does not close for this, so stop it if it runs`;
}

function planForRehearsal(context: ReopenContext, found: Findings, order: ReopenOrder): Plan {
  const { system, facts, destination, parentDestination = destination, runtime } = context;
  const { store, archives, verdict } = found;
  const parent = found.parent ?? store;
  const catalogues = archives.flatMap((each) => each.catalogues);
  const source = catalogues.find((each) => each.store === parent);
  const beyond = source && facts && entriesBeyond(source, facts.cut);
  const since = facts ? ` since ${formatTime(facts.atMs)}` : "";
  const lack = beyond
    ? `It lacks ${beyond.count} archived entries of the log of store ${parent}${beyond.count > 0 ? `, with writes until ${formatTime(beyond.writtenMs)}` : ""}.`
    : `It lacks all that store ${parent} has taken${since}.`;
  if (!order.keepsRehearsal || order.kind === "planned")
    throw new BackupError(
      "refused",
      [
        `Nothing was promoted. Store ${store} is a rehearsal, and has what was written to it${since}. ${lack} To promote the real data, follow again first:`,
        `  coracle up ${system} --standby-of ${quoted(parentDestination.url)}`,
        `  coracle promote ${system}${order.kind === "planned" ? " --planned" : ""}`,
        `To make the rehearsal the real store as it is, and close the source: coracle promote ${system} --keep-rehearsal`,
      ].join("\n"),
    );
  requireArchives(found, order);
  const { line, successor } = whoServes(
    { catalogues, promotions: verdict.promotions, nowMs: runtime.wallMs() },
    parent,
  );
  const other = successor ?? { store: parent, location: (source && placeOf(source)) ?? {} };
  const effects = [lack, `${closingEffect(context, found, other)}.`];
  return { outcome: "promoted", news: claimOf(context, found, line), closes: other.store, effects };
}

/** Resolves with the news as they were signed. If an archive can't be written, `--without-archive` leaves that to the agent. */
async function publish(context: ReopenContext, { archives }: Findings, news: Partial<Note>, order: ReopenOrder) {
  const problems: string[] = [];
  const [ending] = news.endings ?? [];
  const unsigned = news.claim ?? ending;
  if (!unsigned || unsigned.line.length === 0) return { news, problems };
  const record = await signed(context.system, context.identities, unsigned);
  for (const { records } of archives) {
    if (!ending) {
      await within(context, FORCED_TIMEOUT_MS, () => records.write({ kind: "claim", record })).catch(
        (error: unknown) => {
          const problem = `The claim can't be written: ${messageOf(error)}`;
          if (mayLackArchive(order)) return void problems.push(problem);
          if (!isBackupError(error)) throw error;
          throw new BackupError(error.code, `${problem} --without-archive goes on without it.`, { cause: error });
        },
      );
      continue;
    }
    // The record comes first and the look second, so a standby that completes its claim sees the one, or is seen.
    await records.write({ kind: "claim", record });
    if ((await records.load()).promoted.some(({ claim }) => ending.callsOff?.includes(claim)))
      throw refusal("The promotion was completed meanwhile. See coracle status.");
  }
  return { news: ending ? { endings: [record] } : { ...news, claim: record }, problems };
}
