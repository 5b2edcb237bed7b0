/**
 * Compacts etcd's history at one recent revision of the workload's own keys after the other, and each time reads and
 * watches at exactly that revision, at the next member.
 *
 * The last compaction of such a series stays the newest for some time, and until the members have answered in a row. So
 * each snapshot and each restart has it, and is asked about it before the next one hides what became of it.
 *
 * The keys sort after all others of the drill, so that a range without an end has nothing else in it.
 */
import { type CommandInput, changesOf, type CommandOutput as Out } from "../../anomalies/commands.ts";
import { type Round, type RoundPlan, type Script, untilAnswered } from "../../client-workload.ts";
import { DrillError } from "../../errors.ts";
import type { EtcdChannel } from "../etcd.ts";
import type { Compare, TxnRequest } from "../etcd-messages.ts";
import { awaitsAnswer, type EtcdCommands } from "./client.ts";
import { drawRange, drawWatch, ENDLESS_TXN, etcdModel } from "./etcd-cases.ts";
import { etcdCommands, isCompacted } from "./etcd-commands.ts";
import {
  ALL_KEYS,
  applyEtcd,
  type EtcdRequest,
  emptyState,
  HISTORY_REVISIONS,
  NO_END,
  type Revision,
  type State,
} from "./etcd-model.ts";
import { rangeOf, requireMended } from "./etcd-requests.ts";

type Request =
  | EtcdRequest
  | { readonly compact: { readonly revision: number; readonly physical: boolean } }
  | { readonly compacted: number }
  | "defragment";
type In = CommandInput<Request>;

const [READ_AT, READ_BEFORE] = ["Range at the compacted revision", "Range before it"];
const WATCH_AT = "Watch from the compacted revision";
const WATCH_DELETION = "Watch from a compacted deletion";
export const COMPACTION_CHECKS = ["Defragment", READ_AT, READ_BEFORE, WATCH_AT, WATCH_DELETION, ENDLESS_TXN];

const WRITES = ["Put", "Put", "Put", "Txn", "Txn", "DeleteRange", "DeleteRange", "LeaseGrant", "LeaseRevoke"];
const MAX_WRITES = 8;
/** At the revision of a deletion, a store must keep the event although no read sees the key. */
const DELETION_SHARE = 0.8;
const DEFRAGMENT_SHARE = 0.3;
/** At first no compaction stays, since an outage would keep it, and leave time for few others. */
const OPENING_MS = 20_000;
/** Some series follow each other at once. The long pauses leave the other workloads a history to replay. */
const PAUSES_MS = [0, 5000, 20_000];
/** Three for each of five members. One is too few, since a client may move on in the middle of a check. */
const ANSWERS_IN_A_ROW = 15;

const hasDeletion = ({ events }: Revision): boolean => events.some(({ kv }) => !kv);

export function planCompactions(round: Round, now: () => number): RoundPlan<In, Out> {
  const { random, operations } = round;
  const sets = [emptyState()];
  const writes = operations.includes(ENDLESS_TXN) ? [...WRITES, ...Array(4).fill(ENDLESS_TXN)] : WRITES;
  /** Returns false if it has failed. If its outcome is unknown, the client goes on with new keys. */
  function* write(op: string): Script<In, Out, boolean> {
    const set = sets.length - 1;
    const before = sets[set] as State;
    const state = structuredClone(before);
    const [request, reply] = etcdModel.plan(op, state, round) ?? [];
    if (!request) return true;
    const changes = changesOf(etcdModel.inspect(before)[1], etcdModel.inspect(state)[1]);
    const outcome = yield { op, set, request, expected: [reply], changes, isImmediate: true };
    if (outcome.kind === "done") etcdModel.learn?.(state, op, outcome.output, round, before);
    if (outcome.kind === "done") sets[set] = state;
    if (outcome.kind === "unknown") sets.push(emptyState());
    return outcome.kind === "done";
  }
  /** Nothing writes to the keys meanwhile. Returns whether the member has answered all. */
  function* check(set: number, compacted: Revision): Script<In, Out, boolean> {
    const [state, { revision }] = [sets[set] as State, compacted];
    const predicted = (op: string, request: EtcdRequest): In => ({
      op,
      set,
      request,
      expected: [applyEtcd(state, request)],
    });
    // A member may be asked only once, so one watch leaves nothing out.
    const whole = {
      watch: { ...ALL_KEYS, startRevision: revision },
      until: state.history.at(-1)?.revision ?? revision,
    };
    const watches = [whole, drawWatch(state, random, revision) ?? []].flat();
    const watchOp = hasDeletion(compacted) ? WATCH_DELETION : WATCH_AT;
    const inputs = [
      predicted(READ_AT, drawRange(state, random, revision)),
      ...watches.map((watch) => predicted(watchOp, { ...watch, isAtCompaction: true })),
      { op: READ_BEFORE, set, request: { compacted: revision - 1 }, expected: ["compacted"] },
    ].filter(({ op }) => operations.includes(op));
    for (const input of inputs) if ((yield { ...input, isImmediate: true }).kind !== "done") return false;
    return (yield predicted("inspect", { range: ALL_KEYS })).kind === "done";
  }
  let compactedRevision = 0;
  function* compact(set: number, { revision }: Revision): Script<In, Out> {
    const request = { compact: { revision, physical: random.chance(0.5) } };
    yield* untilAnswered<In, Out>({ op: "Compact", set, request, expected: ["OK"], isImmediate: true });
    compactedRevision = revision;
  }
  function* client(): Script<In, Out> {
    const openingEndsAt = now() + OPENING_MS;
    for (;;) {
      for (let left = 1 + random.int(MAX_WRITES); left > 0; left--) yield* write(random.pick(writes));
      const set = sets.length - 1;
      // They must still be in the model's history after one more write.
      const recent = (sets[set] as State).history
        .slice(1 - HISTORY_REVISIONS)
        .filter(({ revision }) => revision > compactedRevision);
      const last = random.chance(DELETION_SHARE) ? recent.findLast(hasDeletion) : recent.at(-1);
      // A watch is known to have missed an event only when it delivers a later one.
      if (!last || !(yield* write("Put"))) continue;
      for (const each of recent.slice(0, recent.indexOf(last) + 1)) {
        yield* compact(set, each);
        yield* check(set, each);
      }
      if (now() < openingEndsAt) continue;
      if (operations.includes("Defragment") && random.chance(DEFRAGMENT_SHARE))
        yield { op: "Defragment", set, request: "defragment", expected: ["OK"] };
      const endsAt = now() + random.pick(PAUSES_MS);
      for (let answers = 0; answers < ANSWERS_IN_A_ROW || now() < endsAt;)
        answers = (yield* check(set, last)) ? answers + 1 : 0;
    }
  }
  return {
    clients: [client()],
    get cleanUp() {
      const leases = sets.flatMap((state) => state.leases);
      return leases.map((revoke) => ({ op: "clear", set: 0, request: { revoke }, expected: [] }));
    },
  };
}

const OWN_KEYS = rangeOf("drill:");

/** Rejects with `impossible` if the store has a key that no drill has written. */
async function requireOnlyOwnKeys(etcd: EtcdChannel): Promise<void> {
  for (const others of [
    { key: "\0", rangeEnd: OWN_KEYS.key },
    { key: OWN_KEYS.rangeEnd, rangeEnd: NO_END },
  ])
    if ((await etcd.call("KV/Range", { ...others, countOnly: true })).count > 0)
      throw new DrillError("impossible", "the store has keys of others, which must stay as they are");
}

/** The beginning of a set's keys. It sorts after those of earlier sets, and after the keys of the other workloads. */
const lastKeyOf = (key: string, set: number): string =>
  `${OWN_KEYS.key}~${key.replace(OWN_KEYS.key, "").replaceAll(/(?<=[:-])\d+(?=[:}])/g, (n) => n.padStart(10, "0"))}:${String(set).padStart(6, "0")}`;

/** Holds if no key follows the model's. */
const IS_LAST: Compare = { key: ALL_KEYS.rangeEnd, rangeEnd: NO_END, target: "VERSION", result: "equal", version: 0 };

/**
 * Rejects with `impossible` if other keys follow the model's. The comparison protects those that are written after the
 * count, which may be long after it if the request is delayed. The count protects all from a server that compares wrongly.
 */
async function performAtEnd(etcd: EtcdChannel, key: string, input: In, txn: TxnRequest, signal: AbortSignal) {
  const perform = (request: EtcdRequest) => etcdCommands.perform(etcd, key, { ...input, request }, signal);
  const after = await perform({ range: { key: IS_LAST.key, rangeEnd: NO_END, countOnly: true } });
  const isLast = (after.reply as { count: number }).count === 0;
  const output = isLast ? await perform({ txn: { compare: [IS_LAST], success: [{ txn }] } }) : undefined;
  const guard = output?.reply as { succeeded?: boolean; responses?: readonly unknown[] } | undefined;
  if (!guard || guard.succeeded === false) throw new DrillError("impossible", "other keys follow the workload's own");
  return { ...output, reply: guard.responses?.[0] ?? guard };
}

/** Resolves with `otherwise` if the store says that the revision is compacted. */
const unlessCompacted = (call: Promise<unknown>, otherwise: string): Promise<Out> =>
  call.then(
    () => ({ reply: "OK" }),
    (error: unknown) => (isCompacted(error) ? { reply: otherwise } : Promise.reject(error)),
  );

export interface CompactionOptions {
  /** Lets the drill compact and defragment any store. Default: only one on the embedded cluster without others' keys. */
  readonly allowCompaction?: boolean | undefined;
  /** Set if the service may be etcd itself, and so have the open bugs of the version that it names. */
  readonly mayBeEtcd?: boolean;
}

export const etcdCompactions = ({ allowCompaction, mayBeEtcd }: CompactionOptions): EtcdCommands<In, Out> => ({
  operations: Object.fromEntries(["Compact", ...COMPACTION_CHECKS].map((name) => [name, name])),
  movesOnAfter: ({ op }) => op === "inspect",
  // Its only client must get round to all members.
  allows: (conduct) => awaitsAnswer(conduct) && !conduct.staysMs,
  async perform(etcd, roundKey, input, signal) {
    const [{ op, request }, key] = [input, lastKeyOf(roundKey, input.set)];
    if (request === "defragment") return etcd.call("Maintenance/Defragment", {}).then(() => ({ reply: "OK" }));
    if ("compacted" in request)
      return unlessCompacted(etcd.call("KV/Range", { key, revision: request.compacted }), "compacted");
    if ("compact" in request) {
      if (!allowCompaction) await requireOnlyOwnKeys(etcd);
      // An earlier try may have taken effect.
      return unlessCompacted(etcd.call("KV/Compact", request.compact), "OK");
    }
    if (op === WATCH_DELETION) await requireMended(etcd, 18089);
    if (op === ENDLESS_TXN && "txn" in request) {
      if (mayBeEtcd) await requireMended(etcd, 22376);
      await requireOnlyOwnKeys(etcd);
      return performAtEnd(etcd, key, input, request.txn, signal);
    }
    return etcdCommands.perform(etcd, key, { ...input, request }, signal);
  },
});
