/** The agent's connections to the members of an installation. */
import { randomUUID } from "node:crypto";
import { messageOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { createEndpoint } from "@coracle/wire";
import { MemberError } from "../errors.ts";
import type { InstallPeer, InstallSurvey, InstallSystem, Unsuited } from "../source.ts";
import {
  decodeMessage,
  encodeMessage,
  type MemberStatus,
  type Requests,
  SILENCE_MS,
  wireOptionsOf,
} from "./protocol.ts";

const CONNECT_POLL_MS = 10;
const RETRY_MS = 500;

export interface Member {
  readonly id: string;
  readonly shard: number;
  /** Its last answer. */
  readonly status: MemberStatus;
}

export interface Link extends Member {
  /** Renews `status`. Rejects with a `MemberError`. */
  call<M extends keyof Requests>(method: M, request: Requests[M], bytes?: Uint8Array): Promise<void>;
}

export interface LinkOptions {
  readonly shard: number | undefined;
  readonly signal: AbortSignal;
  /** Called after each `MemberError`. It throws to give up. */
  onTrouble(error: MemberError): void;
}

/** Runs `work`, and again with new links after each `MemberError`: a restarted member may have another address. */
export async function withLinks<T>(
  system: InstallSystem,
  { shard, signal, onTrouble }: LinkOptions,
  work: (links: readonly Link[], survey: InstallSurvey) => Promise<T>,
): Promise<T | Unsuited> {
  for (; ; await pause(RETRY_MS, signal)) {
    try {
      const survey = await system.survey(shard, signal).catch((cause: unknown) => {
        throw new MemberError(messageOf(cause), { cause });
      });
      return "unsuited" in survey ? survey : await whileConnected(survey, signal, (links) => work(links, survey));
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof MemberError)) throw error;
      onTrouble(error);
    }
  }
}

async function whileConnected<T>(
  survey: InstallSurvey,
  signal: AbortSignal,
  work: (links: readonly Link[]) => Promise<T>,
): Promise<T> {
  await using dialer = dialerFor(survey, signal);
  return await work(await allEnded(survey.members.map(dialer.open)));
}

export interface Dialer extends AsyncDisposable {
  /** For a member of the last survey. Rejects with a `MemberError`. */
  open(peer: InstallPeer): Promise<Link>;
  /** Takes the members, addresses and secrets of a later survey. Links to those that are unchanged go on. */
  update(survey: InstallSurvey): void;
}

export function dialerFor(first: InstallSurvey, signal: AbortSignal): Dialer {
  const { connect } = first;
  let survey = first;
  const failures = new Map<string, Error>();
  const endpoint = createEndpoint({
    ...wireOptionsOf(() => survey.secrets),
    id: `agent-${randomUUID()}`,
    listen: false,
    connect: connect && ((peer, signal) => (survey.connect ?? connect)(peer, signal)),
    handlers: { up: (id) => void failures.delete(id), down: (id, reason) => void failures.set(id, reason) },
  });
  const ask = async (id: string, method: string, message: Buffer): Promise<MemberStatus> => {
    try {
      return decodeMessage<MemberStatus>(
        await endpoint.request(id, method, message, { timeoutMs: SILENCE_MS, signal }),
      )[0];
    } catch (cause) {
      throw new MemberError(`${id}: ${messageOf(failures.get(id) ?? cause)}`, { cause });
    }
  };
  endpoint.setPeers(survey.members);
  return {
    async open({ id, shard }) {
      while (!endpoint.isConnected(id) && !failures.has(id) && (await pause(CONNECT_POLL_MS, signal)));
      const call: Link["call"] = async (method, request, bytes) => {
        link.status = await ask(id, method, encodeMessage(request, bytes));
      };
      const link = { id, shard, call, status: await ask(id, "status", encodeMessage({})) };
      return link;
    },
    update(next) {
      survey = next;
      endpoint.setPeers(next.members);
    },
    [Symbol.asyncDispose]: () => endpoint.stop(),
  };
}

/** Like `Promise.all`, but it leaves nothing running. */
export async function allEnded<T>(tasks: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(tasks);
  return Promise.all(tasks);
}
