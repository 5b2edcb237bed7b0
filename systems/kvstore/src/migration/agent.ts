/**
 * The follower as a service, for a pod. It only follows a migration that `kvstore migrate start` has asked for, so a
 * restarted pod never begins one. After a failure it waits for the next request, instead of making the source fork again.
 */
import { pause } from "@coracle/base/async";
import type { Target } from "../client/client.ts";
import { messageOf } from "../errors.ts";
import { randomId } from "./begin.ts";
import { FOLLOWER_NOTE } from "./progress.ts";
import { openStoreSide, type StoreSide } from "./sides.ts";

export interface FollowRequest {
  readonly skipsUnsupported: boolean;
}

export interface AgentOptions {
  /** Called for each connection, since Secrets change. */
  readonly target: () => Target;
  readonly follow: (request: FollowRequest) => Promise<unknown>;
  readonly onProblem: (message: string) => void;
  readonly signal: AbortSignal;
}

const REQUEST_NOTE = "request";
const POLL_MS = 1000;

/** Resolves with whether a follower has started within the target's timeout. */
export async function requestFollower(target: Target, request: FollowRequest): Promise<boolean> {
  await using store = await openStoreSide(target);
  const readRecord = async () => (await store.first.status()).record;
  const before = await readRecord();
  await store.first.note(before?.id ?? "", REQUEST_NOTE, JSON.stringify({ ...request, id: randomId() }));
  for (let waitedMs = 0; waitedMs < target.timeoutMs; waitedMs += POLL_MS) {
    await pause(POLL_MS);
    if ((await readRecord())?.notes[FOLLOWER_NOTE]?.text !== before?.notes[FOLLOWER_NOTE]?.text) return true;
  }
  return false;
}

export async function runAgent({ target, follow, onProblem, signal }: AgentOptions): Promise<void> {
  let [served, problem]: (string | undefined)[] = [];
  do {
    try {
      await using store = await openStoreSide(target());
      do {
        const request = await readRequest(store);
        problem = undefined;
        if (request === undefined || request === served) continue;
        served = request;
        await follow(JSON.parse(request) as FollowRequest);
      } while (await pause(POLL_MS, signal));
    } catch (error) {
      if (messageOf(error) !== problem) onProblem(messageOf(error));
      problem = messageOf(error);
    }
  } while (await pause(POLL_MS, signal));
}

async function readRequest(store: StoreSide): Promise<string | undefined> {
  const { record } = await store.first.status();
  return record?.phase === "importing" ? record.notes[REQUEST_NOTE]?.text : undefined;
}
