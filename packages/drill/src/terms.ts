/**
 * Tracks the leader of the system under test, and records when each term (one leader's time in office) began. The
 * source is a Kubernetes Lease, term numbers that the members report, or each member's claim to lead.
 */
import { setTimeout as delay } from "node:timers/promises";
import { resources } from "@coracle/kube";
import type { Lease } from "kubernetes-types/coordination/v1.js";
import type { DrillContext } from "./context.ts";
import { DrillError } from "./errors.ts";
import { LeaderClaims } from "./leader-claims.ts";
import { followMembers, type Members } from "./members.ts";
import type { Access, DrillPlugin, Leader, LeaderRule, Member } from "./plugin.ts";
import { reasonOf } from "./wait.ts";
import { watchCollection } from "./watch.ts";

export interface Term {
  readonly holder: string;
  /** The term's number; named after a Lease's `leaseTransitions`. */
  readonly transitions: number;
  readonly atMs: number;
}

export interface TermTracker {
  /** The member that leads now; undefined while nobody does. */
  leader(): string | undefined;
  /** Whether this member is said to lead, which may be true of several. Undefined if it has not answered. */
  leads(member: string): boolean | undefined;
  /** Like `leads`, but a member that is said to lead is asked again. */
  claimsToLead(member: string): Promise<boolean>;
  /** What must happen until exactly one member leads, in words that follow "waiting for"; undefined if one does. */
  pendingReason(): string | undefined;
  /** Number of the newest term seen; rises with every election. */
  newest(): number;
  /** The first term after the one with that number. */
  after(transitions: number): Term | undefined;
  /** Whether the Lease was renewed or taken after that time. Always true for a system without a Lease. */
  isRenewedSince(atMs: number): boolean;
  stop(): void;
}

/** The observed terms. The `follow…` functions below fill it, one for each kind of source. */
class TermLog implements TermTracker {
  readonly #terms: Term[] = [];
  readonly #now: () => number;
  readonly #end = new AbortController();
  #renewedAtMs = Infinity;
  holder: string | undefined;
  pendingReason = (): string | undefined => (this.holder === undefined ? "somebody to lead" : undefined);
  leads = (member: string): boolean | undefined => member === this.holder;
  claimsToLead = async (member: string): Promise<boolean> => member === this.holder;

  constructor(now: () => number) {
    this.#now = now;
  }

  get signal(): AbortSignal {
    return this.#end.signal;
  }

  begin(holder: string, transitions = this.newest() + 1): void {
    this.holder = holder;
    this.#terms.push({ holder, transitions, atMs: this.#now() });
  }

  noteRenewal(): void {
    this.#renewedAtMs = this.#now();
  }

  leader = () => this.holder;
  isRenewedSince = (atMs: number) => this.#renewedAtMs > atMs;
  newest = () => this.#terms.at(-1)?.transitions ?? -1;
  after = (transitions: number) => this.#terms.find((term) => term.transitions > transitions);
  stop = () => this.#end.abort();

  async repeat(everyMs: number, check: () => unknown): Promise<void> {
    for (;;) {
      await delay(everyMs);
      if (this.signal.aborted) return;
      await check();
    }
  }
}

type LeaderSource = Pick<DrillPlugin, "leader" | "container">;

/** Resolves once it is known which member leads, or that none does. */
export async function followTerms(
  context: DrillContext,
  plugin: LeaderSource,
  members: Members,
  now: () => number,
): Promise<TermTracker> {
  const log = new TermLog(now);
  const { leader } = plugin;
  if (typeof leader === "function") await followTermNumbers(log, () => leader(members), members);
  else if (typeof leader === "string") await followLease(log, context, leader, members);
  else if ("lease" in leader) await followLease(log, context, leader.lease, members);
  else await followClaims(log, members, leaderQueryOf(leader, context, plugin.container, members));
  return log;
}

export interface LeaderStatus {
  readonly members: readonly string[];
  /** The member that clients would go to. */
  readonly leader: string | undefined;
  /** Whether each member is said to lead, which may be true of several. Undefined if it has not answered. */
  readonly leads: ReadonlyMap<string, boolean | undefined>;
}

/** The members' names, and which of them leads now. */
export async function findLeader(
  context: DrillContext,
  plugin: LeaderSource & Pick<DrillPlugin, "port">,
): Promise<LeaderStatus> {
  const members = await followMembers(context, plugin.port);
  try {
    const terms = await followTerms(context, plugin, members, () => 0);
    terms.stop();
    const names = members.members().map(({ name }) => name);
    return { members: names, leader: terms.leader(), leads: new Map(names.map((name) => [name, terms.leads(name)])) };
  } finally {
    members.stop();
  }
}

const POLL_MS = 25;
const MAX_EXTRA_PAUSE_MS = 200;

/** A former leader may not know yet that it was replaced, so only a newer term counts. */
async function followTermNumbers(
  log: TermLog,
  query: () => Promise<Leader | undefined>,
  access: Access,
): Promise<void> {
  const check = async (): Promise<void> => {
    const found = await query().catch(() => undefined);
    if (found && found.term > log.newest()) log.begin(found.name, found.term);
  };
  await check();
  void log.repeat(POLL_MS, async () => {
    await check();
    // Members that are short of CPU time must not spend it on these questions.
    await delay(Math.min(MAX_EXTRA_PAUSE_MS, access.roundTripMs ?? 0), undefined, { ref: false });
  });
}

async function followLease(log: TermLog, context: DrillContext, name: string, access: Access): Promise<void> {
  let last = "";
  const onLease = ({ spec }: Lease): void => {
    // client-go's holders are the pod's name, an underscore and a random id.
    const [holder] = (spec?.holderIdentity ?? "").split("_");
    // The holder is part of the key, since not every program increments `leaseTransitions`.
    const term = `${spec?.holderIdentity} ${spec?.leaseTransitions}`;
    log.holder = holder || undefined;
    if (holder) log.noteRenewal();
    if (!holder || term === last) return;
    last = term;
    log.begin(holder);
  };
  log.pendingReason = () =>
    access.members().some((member) => member.name === log.holder)
      ? undefined
      : `a member to hold the Lease ${name}${log.holder ? ` in place of ${log.holder}` : ""}`;
  const selection = { namespace: context.namespace, fieldSelector: `metadata.name=${name}` };
  const stop = await watchCollection(context.kube, resources.leases, selection, (event) => {
    if (event.type === "replaced") for (const lease of event.objects) onLease(lease);
    else if (event.type !== "deleted") onLease(event.object);
  });
  log.signal.addEventListener("abort", stop);
}

interface LeaderQuery {
  /** For messages: how a leader is recognized, in words that follow "waiting for a member". */
  readonly description: string;
  readonly everyMs: number;
  /** Rejects if the member gives no answer. */
  isLeader(member: Member): Promise<boolean>;
}

const CANNOT_EXECUTE_CODES = [126, 127];

function leaderQueryOf(
  rule: Exclude<LeaderRule, { lease: string }>,
  context: DrillContext,
  container: string,
  members: Members,
): LeaderQuery {
  if ("ask" in rule)
    return { description: "to say that it leads", everyMs: 100, isLeader: (each) => rule.ask(members, each) };
  if ("command" in rule) {
    const isLeader = async ({ name }: Member) => {
      const { code, output } = await context.exec(name, container, rule.command);
      if (!CANNOT_EXECUTE_CODES.includes(code)) return code === 0;
      // Keep only the end of the message: container runtimes put a long chain of causes first.
      throw new DrillError("bad-plan", `it could not be run: ${output.split("exec: ").at(-1)?.trim() || code}`);
    };
    return { description: `in which \`${rule.command.join(" ")}\` exits with 0`, everyMs: 250, isLeader };
  }
  const [key = "", value] = rule.label.split("=");
  const isLeader = async ({ name }: Member) => {
    const found = members.pod(name)?.metadata?.labels?.[key];
    return value === undefined ? found !== undefined : found === value;
  };
  return { description: `to have the label ${rule.label}`, everyMs: POLL_MS, isLeader };
}

/** How long the first answers are awaited. A frozen member gives none. */
const FIRST_ANSWERS_MS = 3000;

/** Polls the members independently, so that one that hangs does not delay the answers of the others. */
async function followClaims(
  log: TermLog,
  access: Access,
  { description, everyMs, isLeader }: LeaderQuery,
): Promise<void> {
  const claims = new LeaderClaims();
  const inFlight = new Set<string>();
  let failure = "";
  const recordClaim = (name: string, isClaiming: boolean): void => {
    claims.record(name, isClaiming);
    if (claims.leader === undefined) log.holder = undefined;
    else if (claims.leader !== log.holder) log.begin(claims.leader);
  };
  const query = async (member: Member): Promise<void> => {
    inFlight.add(member.name);
    const answer = await isLeader(member).catch((error: unknown) => {
      failure = ` (${member.name}: ${reasonOf(error)})`;
    });
    inFlight.delete(member.name);
    if (answer !== undefined) recordClaim(member.name, answer);
  };
  const check = (): Promise<unknown> => {
    const all = access.members();
    for (const name of claims.all) if (!all.some((member) => member.name === name)) recordClaim(name, false);
    return Promise.all(all.filter(({ name }) => !inFlight.has(name)).map(query));
  };
  log.leads = (member) => claims.answerOf(member);
  log.claimsToLead = async (name) => {
    const member = claims.answerOf(name) && access.members().find((each) => each.name === name);
    return member ? Promise.race([isLeader(member), delay(FIRST_ANSWERS_MS, false, { ref: false })]) : false;
  };
  log.pendingReason = () => {
    if (claims.all.length === 0) return `a member ${description}${failure}`;
    return claims.all.length > 1 ? `only one of ${claims.all.join(", ")} to lead` : undefined;
  };
  await Promise.race([check(), delay(FIRST_ANSWERS_MS, undefined, { ref: false })]);
  void log.repeat(everyMs, () => void check());
}
