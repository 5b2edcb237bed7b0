/**
 * Routes commands in cluster mode: each runs here, waits while its hash slot changes owner, or is redirected.
 *
 * Safety does not depend on this: the store refuses a key of a slot that it does not have (wrong-slot.ts), and only a
 * primary can write. Both refusals are turned into the redirection that cluster clients expect.
 */
import { type Reply, ReplyError } from "../../reply.ts";
import type { Shards } from "../../shards/types.ts";
import { HandoverWaiters } from "../cluster/handovers.ts";
import { checkClusterSupport, commonSlot, type FoundSlot, slotOfCommand } from "../cluster/keys.ts";
import { primaryOf, servedRanges } from "../cluster/layout.ts";
import { abortError, isFrozen, isWrongSlot, wrongSlotReply } from "../cluster/wrong-slot.ts";
import type { Call, OnReplies } from "./call.ts";
import { mayWrite } from "./may-write.ts";
import { nameSuccessor, TO_PRIMARY } from "./redirects.ts";
import type { Session } from "./session.ts";
import type { QueuedCommand } from "./transaction.ts";

type CommandCall = Exclude<Call, { kind: "reply" }>;

const NOT_SERVED = new ReplyError("CLUSTERDOWN Hash slot not served");
const HANDOVER_TIMED_OUT = new ReplyError("TRYAGAIN a handover between two shards has not ended; nothing was done");

export class Router {
  readonly #shards: Shards;
  readonly #handovers: HandoverWaiters;

  constructor(shards: Shards) {
    this.#shards = shards;
    this.#handovers = new HandoverWaiters(shards);
  }

  get isOn(): boolean {
    return this.#shards.isOn;
  }

  /** Like `Session.execute`. If a call must wait for a handover, only the calls before it are answered now. */
  execute(session: Session, kind: Call["kind"], calls: readonly Call[], answer: OnReplies): void {
    const routed: Call[] = [];
    const slots: (number | undefined)[] = [];
    for (const call of calls) {
      const slot = call.kind === "reply" ? undefined : slotOfCall(session, call);
      const isRefused = slot instanceof ReplyError;
      if (call.kind !== "reply" && !isRefused && this.#mustWait(session, call, slot)) {
        if (routed.length > 0) break;
        void this.#handovers
          .until(() => !this.#mustWait(session, call, slot))
          .then((isOver) => {
            if (session.isClosed) return;
            if (isOver) session.execute(kind, calls, answer);
            else session.run(kind, [refused(session, call, HANDOVER_TIMED_OUT)], answer);
          });
        return;
      }
      const refusal = isRefused ? slot : this.#redirectFor(session, slot);
      routed.push(refusal && call.kind !== "reply" ? refused(session, call, refusal) : call);
      slots.push(isRefused ? undefined : slot);
    }
    session.slotBarrier = () => this.#writeBarrier(session, slots);
    session.run(kind, routed, (replies) => {
      const corrected = (reply: Reply, i: number): Reply =>
        routed[i]?.kind === "reply" ? reply : this.#correctRedirect(session, reply, slots[i]);
      if (replies.some(isError))
        nameSuccessor(session.server.backend, replies, (named) => answer(named.map(corrected)));
      else answer(replies);
    });
  }

  /** Whether the commands may run together here, without a wait, a redirection or a refusal. */
  servesNow(commands: readonly QueuedCommand[]): boolean {
    let slot: FoundSlot;
    for (const { command, args } of commands) {
      slot = checkClusterSupport(command, args) ?? commonSlot(slot, slotOfCommand(command, args));
      if (slot instanceof ReplyError) return false;
    }
    return typeof slot === "number" ? this.#shards.route(slot, true).kind === "serve" : !this.#shards.isHandingOver;
  }

  /** Resolves once no handover is under way here, or with false if it takes too long. */
  afterHandover(): Promise<boolean> {
    return this.#handovers.until(() => !this.#shards.isHandingOver);
  }

  /** The redirection for a slot that this member does not have. */
  #redirectFor(session: Session, slot: number | undefined): ReplyError | undefined {
    if (slot === undefined) return undefined;
    const route = this.#shards.route(slot, false);
    if (route.kind === "moved") return this.#toPrimaryOf(session, route.shard, slot);
    if (route.kind !== "unknown") return undefined;
    // A replica can hear on the bus that its shard owns a slot before it has applied the entry that says so.
    const { shard } = this.#shards.topology;
    const isClaimed = this.#shards.map().some(({ first, last }) => first <= slot && slot <= last);
    const isReplica = session.server.backend.log.status().role !== "primary";
    return isClaimed && isReplica ? this.#toPrimaryOf(session, shard, slot) : NOT_SERVED;
  }

  #mustWait(session: Session, call: CommandCall, slot: number | undefined): boolean {
    const shards = this.#shards;
    if (call.kind === "queue") return false;
    if (slot === undefined) return shards.isHandingOver && call.kind === "write" && call.command.freesSpace === "all";
    if (shards.route(slot, true).kind !== "wait") return false;
    const writes = ({ command, args }: QueuedCommand): boolean => mayWrite(session, command, args);
    return shards.route(slot, false).kind === "wait" || commandsOf(session, call).some(writes);
  }

  /** The last check before the log. A write waits while its slot is handed over, since it would abort the handover. */
  #writeBarrier(session: Session, slots: readonly (number | undefined)[]): Promise<void> | undefined {
    const [onlySlot] = slots.length === 1 ? slots : [];
    // If the slot has moved, fail the whole write here: the store would refuse a transaction's commands one by one.
    if (onlySlot !== undefined && this.#redirectFor(session, onlySlot))
      return Promise.reject(abortError(wrongSlotReply(onlySlot)));
    const isOver = (): boolean => !slots.some((slot) => slot !== undefined && isFrozen(this.#shards, slot));
    if (!this.#shards.isHandingOver || isOver()) return undefined;
    return this.#handovers
      .until(isOver)
      .then((isInTime) => (isInTime ? undefined : Promise.reject(abortError(HANDOVER_TIMED_OUT))));
  }

  /** Turns the error of a call that was refused after routing into a MOVED with the right slot and address. */
  #correctRedirect(session: Session, reply: Reply, slot: number | undefined): Reply {
    if (isWrongSlot(reply)) return this.#redirectFor(session, slot) ?? reply;
    if (!isError(reply) || !reply.message.startsWith(TO_PRIMARY)) return reply;
    // Clients cache the slot of a redirection, so it must be one of this shard even if the command has no keys.
    const redirectSlot = slot ?? servedRanges(this.#shards)[0]?.[0];
    return redirectSlot === undefined
      ? new ReplyError(`READONLY this member is a replica; its primary is ${reply.message.slice(TO_PRIMARY.length)}`)
      : (this.#redirectFor(session, redirectSlot) ??
          this.#toPrimaryOf(session, this.#shards.topology.shard, redirectSlot));
  }

  #toPrimaryOf(session: Session, shard: number, slot: number): ReplyError {
    const primary = primaryOf(this.#shards, session, shard);
    return primary
      ? new ReplyError(`MOVED ${slot} ${primary.client.host}:${primary.client.port}`)
      : new ReplyError(`CLUSTERDOWN shard ${shard}, which has slot ${slot}, has no primary now; try again`);
  }
}

const isError = (reply: Reply): reply is ReplyError => reply instanceof ReplyError;

const commandsOf = ({ transaction }: Session, call: CommandCall): readonly QueuedCommand[] =>
  call.command.name === "exec" ? transaction.queued : [call];

/** The slot, or why the call is refused everywhere. All commands of a transaction must agree. */
function slotOfCall({ transaction }: Session, { command, args }: CommandCall): FoundSlot {
  if (command.name !== "exec") return checkClusterSupport(command, args) ?? slotOfCommand(command, args);
  let slot: FoundSlot;
  for (const queued of transaction.queued) slot = commonSlot(slot, slotOfCommand(queued.command, queued.args));
  return slot;
}

/** As in Redis, a refused command makes the open transaction fail, and a refused EXEC ends it. */
function refused({ server, transaction }: Session, { command, args, isPlain }: CommandCall, reply: ReplyError): Call {
  server.commandStats.rejected(command, args);
  if (command.name === "exec") transaction.end();
  else transaction.abort();
  return { kind: "reply", reply, isPlain };
}
