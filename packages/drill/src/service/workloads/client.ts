/** A workload's client: it keeps one connection until a call fails, and tells the three outcomes apart. */
import type { WorkloadClient } from "../../client-workload.ts";
import { DrillError, isDrillError } from "../../errors.ts";
import type { Access } from "../../plugin.ts";
import { timeLimitMs } from "../../time-limit.ts";
import { reasonOf } from "../../wait.ts";
import type { EtcdChannel } from "../etcd.ts";
import { recording, type Sent } from "../recording.ts";
import type { RedisReply } from "../redis.ts";

/** Sends one command. Rejects if the reply is an error. */
export type RedisCall = (...words: readonly string[]) => Promise<RedisReply>;

export interface RedisChannel extends RedisCall {
  /** A further connection to the same member, one for each purpose. It is closed with this one. */
  other(purpose: string): Promise<RedisCall>;
}

export interface Dial {
  /** All keys that the connection is used for begin with this, and have its hash tag. */
  readonly key: string;
  /** Rises with each connection, so that members can take turns. */
  readonly turn: number;
  readonly timeoutMs: number;
  /** The connection must be closed when this aborts, also while it is being opened. */
  readonly signal: AbortSignal;
}

export interface Link<Channel> {
  readonly member: string;
  readonly channel: Channel;
  /** Called after each operation. Rejects if the member's answer may be stale, since it has become a replica. */
  confirm?(): Promise<void>;
}

/** How the workloads reach a service. */
export interface Endpoint<Channel> {
  /** Connects to a member whose answers must be linearizable. */
  open(access: Access, dial: Dial): Promise<Link<Channel>>;
  /** The errors after which the service promises that nothing was done. Default: none. */
  readonly noEffect?: RegExp;
  /** Set if every member serves. Clients then move on from time to time, and so return to one that has been away. */
  readonly isServedByAll?: boolean;
}

/** A workload's operations in one protocol. */
export interface Commands<Channel, In, Out> {
  /** What the verdict calls them, by `op`. */
  readonly operations: Readonly<Record<string, string>>;
  /** Rejects with `impossible` if the service does not offer the operation. `signal` ends a wait. */
  perform(channel: Channel, key: string, input: In, signal: AbortSignal): Promise<Out>;
  /** How long the operation may rightly wait. Default: not at all. */
  waitMs?(input: In): number;
  /** Whether the next operation goes to the next member. */
  movesOnAfter?(input: In): boolean;
  readonly secondLook?: SecondLook<Channel, In, Out>;
}

/** Another way to read what the final read of a round does. */
export interface SecondLook<Channel, In, Out> {
  /** The `op` of the final read. */
  readonly after: string;
  /** The names of its commands. */
  readonly by: string;
  /** The final read, as it is sent. */
  commandOf(key: string, input: In): string;
  look(channel: Channel, key: string, input: In): Promise<Out>;
}

export type RedisCommands<In, Out> = Commands<RedisChannel, In, Out>;
export type EtcdCommands<In, Out> = Commands<EtcdChannel, In, Out>;

/** Every second client outlasts an election, and so learns what became of an operation that it interrupted. */
const TIMEOUTS_MS = [2000, 6000] as const;

const OPERATIONS_PER_MEMBER = 20;

export function workloadClient<Channel, In, Out>(
  endpoint: Endpoint<Channel>,
  commands: Commands<Channel, In, Out>,
  access: Access,
  number: number,
): WorkloadClient<In, Out> {
  let turn = number;
  let answered = 0;
  let connection = new AbortController();
  let link: Link<Channel> | undefined;
  const close = (): void => {
    connection.abort();
    [connection, link] = [new AbortController(), undefined];
  };
  const send = async ({ channel, confirm }: Link<Channel>, key: string, input: In, signal: AbortSignal) => {
    const output = await commands.perform(channel, key, input, signal);
    // Whatever the error says, the operation has been performed.
    await confirm?.().catch((cause: unknown) => {
      throw new DrillError("not-settled", `the member may no longer lead: ${reasonOf(cause)}`);
    });
    return output;
  };
  return {
    close,
    async perform(key, input, roundEnd) {
      const timeoutMs = timeLimitMs(access, TIMEOUTS_MS[number % 2]);
      try {
        link ??= await within(
          timeoutMs,
          endpoint.open(access, { key, turn: turn++, timeoutMs, signal: connection.signal }),
        );
      } catch (error) {
        close();
        return { kind: "refused", reason: reasonOf(error) };
      }
      const { member } = link;
      const waitMs = commands.waitMs?.(input) ?? 0;
      const wait = new AbortController();
      const endWait = (): void => wait.abort();
      const timer = setTimeout(endWait, waitMs || timeoutMs);
      if (waitMs > 0) roundEnd.addEventListener("abort", endWait);
      if (waitMs > 0 && roundEnd.aborted) endWait();
      const sent: Sent = { commands: [], replies: [] };
      try {
        const recorded = { ...link, channel: recording(link.channel, sent) };
        const output = await within(waitMs + timeoutMs, send(recorded, key, input, wait.signal));
        const hasStayedLong = endpoint.isServedByAll && ++answered % OPERATIONS_PER_MEMBER === 0;
        if (hasStayedLong || commands.movesOnAfter?.(input)) close();
        return { kind: "done", output, member, ...sent };
      } catch (error) {
        close();
        const reason = reasonOf(error);
        if (isDrillError(error, "impossible")) return { kind: "unsupported", reason };
        return { kind: endpoint.noEffect?.test(reason) ? "refused" : "unknown", reason, member, ...sent };
      } finally {
        clearTimeout(timer);
        roundEnd.removeEventListener("abort", endWait);
      }
    },
  };
}

function within<T>(timeoutMs: number, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(
      () => reject(new DrillError("unreachable", `no answer within ${timeoutMs} ms`)),
      timeoutMs,
    );
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** A reply of an unexpected shape proves nothing, and leaves the outcome unknown. */
export function listOf(reply: RedisReply | undefined): readonly RedisReply[] {
  if (Array.isArray(reply)) return reply;
  throw new DrillError("bad-plan", `a list was expected, not ${String(reply)}`);
}

/** The workloads write only positive numbers. Anything else is read as -1, which nobody wrote. */
export const numberIn = (text: RedisReply | undefined): number => (/^\d+$/.test(String(text)) ? Number(text) : -1);
