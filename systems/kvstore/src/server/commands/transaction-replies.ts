/** The commands of a transaction that is being executed, and the bounds on their replies. */
import { MAX_REPLY_BYTES, type Reply, ReplyError, replyBytes, SimpleString, TOO_LARGE_A_REPLY } from "../../reply.ts";
import { metered, WorkMeter } from "../../store/meter.ts";
import { andThen, type MaybePromise } from "../../turns.ts";
import { encoded } from "../encoded-reply.ts";
import { countSubscriptions, FEW_CHANNELS } from "../session/channels.ts";
import type { Session } from "../session/session.ts";
import type { QueuedCommand } from "../session/transaction.ts";

/** With more commands or watched keys than this, EXEC yields to the event loop between its passes over them. */
export const MANY_COMMANDS = 10_000;

/** A queued command, and the database that is selected when it runs. */
export interface QueuedInDatabase extends QueuedCommand {
  readonly database: number;
}

/** Whether the command has so much work that it yields to other clients before it is done. */
export const mayYield = (session: Session, { command, args }: QueuedCommand): boolean =>
  command.kind === "session" && command.mayYield?.(session, args) === true;

/** Predicts `mayYield` for a whole transaction, in which an UNSUBSCRIBE may undo many earlier SUBSCRIBEs. */
export function someMayYield(session: Session, queued: readonly QueuedCommand[]): boolean {
  let channels = countSubscriptions(session) + session.subscriptions.shard.size;
  return queued.some((item) => {
    const { name, channelArgs } = item.command;
    if (channelArgs === "all" || channelArgs === "patterns") channels += item.args.length;
    return mayYield(session, item) || (channels > FEW_CHANNELS && name.endsWith("unsubscribe"));
  });
}

/** Bounds the replies of a transaction together, and the work of its reads. */
export class ReplyBudget {
  readonly #session: Session;
  readonly #meter: WorkMeter;
  /** After HELLO, all replies are in the version that it has chosen, also those before it. */
  readonly #knowsVersion: boolean;
  #sizeBytes = 0;

  constructor(session: Session, queued: readonly QueuedCommand[]) {
    this.#session = session;
    this.#meter = new WorkMeter(session.server.workLimits);
    this.#knowsVersion = !queued.some(({ command }) => command.name === "hello");
  }

  read(run: () => MaybePromise<Reply>): MaybePromise<Reply> {
    if (this.#sizeBytes > MAX_REPLY_BYTES) return TOO_LARGE_A_REPLY;
    return andThen(metered(this.#meter, run), (reply) => this.#counted(reply));
  }

  /** Counts the reply of a script or session command, which has already run. Over the limit, returns an error. */
  admitReply(reply: Reply): Reply {
    if (this.#sizeBytes > MAX_REPLY_BYTES) return TOO_LARGE_A_REPLY;
    if (isFlat(reply)) return this.#counted(reply);
    const bytes = this.#counted(encoded(reply, this.#session.respVersion));
    return this.#knowsVersion ? bytes : reply;
  }

  #counted(reply: Reply): Reply {
    this.#sizeBytes += replyBytes(reply);
    return reply;
  }
}

const isFlat = (reply: Reply): boolean =>
  typeof reply !== "object" ||
  reply === null ||
  reply instanceof Uint8Array ||
  reply instanceof SimpleString ||
  reply instanceof ReplyError;
