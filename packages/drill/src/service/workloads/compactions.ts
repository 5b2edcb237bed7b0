/**
 * Compacts etcd's history at a recent revision of the workload's own keys, and then reads and watches at exactly that
 * revision, at one member after the other.
 *
 * A compaction stays the newest for some time, and until the members have answered in a row. So each snapshot and each
 * restart has it, and is asked about it before the next one hides what became of it.
 */
import type { CommandInput, CommandOutput as Out } from "../../anomalies/commands.ts";
import { type Round, type RoundPlan, type Script, untilAnswered } from "../../client-workload.ts";
import { DrillError } from "../../errors.ts";
import type { EtcdChannel } from "../etcd.ts";
import type { EtcdCommands } from "./client.ts";
import { drawRange, drawWatch, etcdModel } from "./etcd-cases.ts";
import { etcdCommands, isCompacted } from "./etcd-commands.ts";
import {
  ALL_KEYS,
  applyEtcd,
  type EtcdRequest,
  emptyState,
  HISTORY_REVISIONS,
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
export const COMPACTION_CHECKS = ["Defragment", READ_AT, READ_BEFORE, WATCH_AT, WATCH_DELETION];

const WRITES = ["Put", "Put", "Put", "Txn", "Txn", "DeleteRange", "DeleteRange", "LeaseGrant", "LeaseRevoke"];
const MAX_WRITES = 8;
/** At the revision of a deletion, a store must keep the event although no read sees the key. */
const DELETION_SHARE = 0.8;
const DEFRAGMENT_SHARE = 0.3;
/** Some compactions follow each other at once. The long pauses leave the other workloads a history to replay. */
const PAUSES_MS = [0, 0, 5000, 20_000];
/** More than a store usually has members. */
const ANSWERS_IN_A_ROW = 6;

const hasDeletion = ({ events }: Revision): boolean => events.some(({ kv }) => !kv);

export function planCompactions(round: Round, now: () => number): RoundPlan<In, Out> {
  const { random, operations } = round;
  const sets = [emptyState()];
  /** Returns false if it has failed. If its outcome is unknown, the client goes on with new keys. */
  function* write(op: string): Script<In, Out, boolean> {
    const set = sets.length - 1;
    const before = sets[set] as State;
    const state = structuredClone(before);
    const [request, reply] = etcdModel.plan(op, state, round) ?? [];
    if (!request) return true;
    const outcome = yield { op, set, request, expected: [reply] };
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
    const watch = drawWatch(state, random, revision);
    const watchOp = hasDeletion(compacted) ? WATCH_DELETION : WATCH_AT;
    const inputs = [
      predicted(READ_AT, drawRange(state, random, revision)),
      ...(watch ? [predicted(watchOp, { ...watch, isAtCompaction: true })] : []),
      { op: READ_BEFORE, set, request: { compacted: revision - 1 }, expected: ["compacted"] },
    ].filter(({ op }) => operations.includes(op));
    for (const input of inputs) if ((yield { ...input, isImmediate: true }).kind !== "done") return false;
    return (yield predicted("inspect", { range: ALL_KEYS })).kind === "done";
  }
  let last: readonly [set: number, compacted: Revision] | undefined;
  function* client(): Script<In, Out> {
    for (;;) {
      for (let left = 1 + random.int(MAX_WRITES); left > 0; left--) yield* write(random.pick(WRITES));
      const set = sets.length - 1;
      // It must still be in the model's history after one more write.
      const recent = (sets[set] as State).history
        .slice(1 - HISTORY_REVISIONS)
        .filter(({ revision }) => revision > (last?.[1].revision ?? 0));
      const choices = random.chance(DELETION_SHARE) ? recent.filter(hasDeletion) : recent;
      if (choices.length === 0) continue;
      const compacted = random.pick(choices);
      // A watch is known to have missed an event only when it delivers a later one.
      if (!(yield* write("Put"))) continue;
      const compact = { revision: compacted.revision, physical: random.chance(0.5) };
      yield* untilAnswered<In, Out>({ op: "Compact", set, request: { compact }, expected: ["OK"] });
      last = [set, compacted];
      if (operations.includes("Defragment") && random.chance(DEFRAGMENT_SHARE))
        yield { op: "Defragment", set, request: "defragment", expected: ["OK"] };
      const endsAt = now() + random.pick(PAUSES_MS);
      for (let answers = 0; answers < ANSWERS_IN_A_ROW || now() < endsAt; )
        answers = (yield* check(...last)) ? answers + 1 : 0;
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
    { key: OWN_KEYS.rangeEnd, rangeEnd: "\0" },
  ])
    if ((await etcd.call("KV/Range", { ...others, countOnly: true })).count > 0)
      throw new DrillError("impossible", "the store has keys of others, whose history would be lost");
}

/** Resolves with `otherwise` if the store says that the revision is compacted. */
const unlessCompacted = (call: Promise<unknown>, otherwise: string): Promise<Out> =>
  call.then(
    () => ({ reply: "OK" }),
    (error: unknown) => (isCompacted(error) ? { reply: otherwise } : Promise.reject(error)),
  );

/** Without `isAllowed`, only a store that has nothing but the drill's keys is compacted. */
export const etcdCompactions = (isAllowed: boolean): EtcdCommands<In, Out> => ({
  operations: Object.fromEntries(["Compact", ...COMPACTION_CHECKS].map((name) => [name, name])),
  movesOnAfter: ({ op }) => op === "inspect",
  async perform(etcd, key, { request, ...input }, signal) {
    if (request === "defragment") return etcd.call("Maintenance/Defragment", {}).then(() => ({ reply: "OK" }));
    if ("compacted" in request)
      return unlessCompacted(etcd.call("KV/Range", { key, revision: request.compacted }), "compacted");
    if ("compact" in request) {
      if (!isAllowed) await requireOnlyOwnKeys(etcd);
      // An earlier try may have taken effect.
      return unlessCompacted(etcd.call("KV/Compact", request.compact), "OK");
    }
    if (input.op === WATCH_DELETION) await requireMended(etcd, 18089);
    return etcdCommands.perform(etcd, key, { ...input, request }, signal);
  },
});
