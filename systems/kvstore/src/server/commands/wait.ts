/**
 * WAIT and WAITAOF: how many members have this connection's writes. A member confirms an entry only once it is on its
 * disk, so both count the same replicas. In sync mode, all in-sync replicas have a write before it is acknowledged.
 */
import { setTimeout as delay } from "node:timers/promises";
import { type Reply, ReplyError } from "../../reply.ts";
import { orReplyError } from "../../store/apply/operations.ts";
import { count, integer, refusal } from "../../store/collections/arguments.ts";
import { isPrimary } from "../backend.ts";
import type { Args } from "../command.ts";
import type { SessionCommand } from "../session/command.ts";
import type { Session } from "../session/session.ts";

/** @limit kvstore: the timeout of WAIT and WAITAOF | the command returns after this time, even if its timeout is 0 */
const MAX_WAIT_MS = 60_000;
const POLL_MS = 5;

interface WaitRequest {
  readonly replicas: number;
  readonly timeoutMs: number;
}

interface WaitDefinition extends Pick<SessionCommand, "name" | "arity" | "summary"> {
  /** Throws for invalid arguments. */
  readonly parse: (args: Args) => WaitRequest;
  readonly answer: (replicas: number) => Reply;
  readonly replicaError: string;
}

function timeoutIn(word: Buffer | undefined): number {
  const ms = integer(word, "timeout is not an integer or out of range");
  if (ms < 0) throw refusal("timeout is negative");
  if (ms + Date.now() >= 2 ** 63) throw refusal("timeout is out of range");
  return Math.min(ms || MAX_WAIT_MS, MAX_WAIT_MS);
}

/** Returns a function that counts the replicas which have every write that is acknowledged by now. */
function counterFor({ server }: Session): () => number {
  const { log } = server.backend;
  const { commitIndex, epoch } = log.status();
  return () => {
    const status = log.status();
    // In async mode, a later primary may have other entries at the same indexes.
    return status.epoch === epoch
      ? status.replicas.filter(({ durableIndex }) => durableIndex >= commitIndex).length
      : 0;
  };
}

async function waitFor(session: Session, { replicas, timeoutMs }: WaitRequest): Promise<number> {
  const countReplicas = counterFor(session);
  const startedAt = performance.now();
  while (countReplicas() < replicas && performance.now() - startedAt < timeoutMs && !session.isClosed)
    await delay(POLL_MS);
  session.client.waited(performance.now() - startedAt);
  return countReplicas();
}

/** In a transaction or script, the command does not wait, and ignores their writes, which are not logged yet. */
function waitCommand({ parse, answer, replicaError, ...definition }: WaitDefinition): SessionCommand {
  const requestOf = ({ server }: Session, args: Args): WaitRequest | ReplyError => {
    const request = orReplyError(() => parse(args));
    return request instanceof ReplyError || isPrimary(server.backend.log.status())
      ? request
      : new ReplyError(replicaError);
  };
  return {
    ...definition,
    group: "connection",
    flags: ["blocking"],
    kind: "session",
    onlyReads: () => true,
    run: async (session, args) => {
      const request = requestOf(session, args);
      return request instanceof ReplyError ? request : answer(await waitFor(session, request));
    },
    plan: (session, args) => {
      const request = requestOf(session, args);
      return { reply: request instanceof ReplyError ? request : answer(counterFor(session)()), operations: [] };
    },
  };
}

export const WAIT_COMMANDS: readonly SessionCommand[] = [
  waitCommand({
    name: "wait",
    arity: 3,
    summary: "Waits until replicas hold all writes so far.",
    parse: ([replicas, timeout]) => ({ replicas: integer(replicas), timeoutMs: timeoutIn(timeout) }),
    answer: (replicas) => replicas,
    replicaError:
      "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica is configured to be writable (which is not the default) writes to replicas are just local and are not propagated.",
  }),
  waitCommand({
    name: "waitaof",
    arity: 4,
    summary: "Waits until all writes so far are on the disks of the primary and of replicas.",
    parse: ([local, replicas, timeout]) => {
      if (![0, 1].includes(integer(local))) throw refusal("value is out of range, value must between 0 and 1");
      return { replicas: count(replicas), timeoutMs: timeoutIn(timeout) };
    },
    // In every mode, a write is on the primary's disk before it is acknowledged.
    answer: (replicas) => [1, replicas],
    replicaError:
      "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and are not propagated.",
  }),
];
