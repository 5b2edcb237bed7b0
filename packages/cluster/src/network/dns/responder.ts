/** Turns an encoded DNS query into an encoded answer, from the cluster's zone or from the host's resolvers. */
import { type Answer, decode, encode, type Question } from "dns-packet";
import { reportError } from "../../machinery/background.ts";
import type { AnswerCache } from "./cache.ts";
import type { Forwarder } from "./forward.ts";
import { MAX_TCP_BYTES, type Query, readQuery, writeRefusal, writeResponse } from "./message.ts";
import { type Authority, type Resolution, rcodes, resolve } from "./resolve.ts";
import type { Zone } from "./zone.ts";

export type Transport = "udp" | "tcp";

/** Takes an encoded query and returns the encoded answer, or undefined if there should be none. */
export type Responder = (bytes: Buffer, transport: Transport, clientAddress: string) => Promise<Buffer | undefined>;

export type DnsQuery = Query & { readonly question: Question; readonly clientAddress: string };

/**
 * Can change how a query is answered. `answer` returns the normal answer, or that of another zone instead of the
 * cluster's own.
 */
export type DnsIntercept = (
  query: DnsQuery,
  answer: (zone?: Zone) => Promise<Buffer | undefined>,
) => Promise<Buffer | undefined>;

/** A responder that never rejects: if `respond` fails, it logs the error and answers SERVFAIL. */
export const withServFail =
  (respond: Responder): Responder =>
  async (bytes, transport, clientAddress) => {
    try {
      return await respond(bytes, transport, clientAddress);
    } catch (error) {
      reportError(error);
      const query = readQuery(bytes);
      return query && writeRefusal(query, rcodes.servFail);
    }
  };

/** A responder that passes all valid queries to `intercept`. Answers from another zone are not cached. */
export function createInterceptedResponder(
  authority: Authority,
  forwarder: Forwarder,
  intercept: DnsIntercept,
  cache?: AnswerCache,
): Responder {
  const respond = createResponder(authority, forwarder, cache);
  return (bytes, transport, clientAddress) => {
    const query = readQuery(bytes);
    if (query?.question === undefined) return respond(bytes, transport, clientAddress);
    const answer = (zone?: Zone) =>
      (zone ? createResponder({ ...authority, zone }, forwarder) : respond)(bytes, transport, clientAddress);
    return intercept({ ...query, question: query.question, clientAddress }, answer);
  };
}

export function createResponder(authority: Authority, forwarder: Forwarder, cache?: AnswerCache): Responder {
  const resolveHere = (question: Question): Resolution | undefined =>
    cache ? cache.resolve(question, () => resolve(authority, question)) : resolve(authority, question);
  return async (bytes, transport) => {
    const query = readQuery(bytes);
    if (!query) return undefined;
    if (query.opcode !== 0) return writeRefusal(query, rcodes.notImp);
    if (!query.question) return writeRefusal(query, rcodes.formErr);
    if ((query.question.class ?? "IN") !== "IN") return writeRefusal(query, rcodes.refused);
    const local = resolveHere(query.question);
    if (!local) return forwardOutside(forwarder, bytes, query, transport);
    const maxBytes = transport === "tcp" ? MAX_TCP_BYTES : query.udpBytes;
    return writeResponse(query, await withExternalRecords(forwarder, local, query.question), maxBytes);
  };
}

async function forwardOutside(
  forwarder: Forwarder,
  bytes: Buffer,
  query: Query,
  transport: Transport,
): Promise<Buffer> {
  if (!forwarder.available) return writeRefusal(query, rcodes.refused);
  // Over UDP, forward a truncated answer as it is: its flag TC tells the client to ask again over TCP.
  return (await forwarder.forward(bytes, transport === "tcp")) ?? writeRefusal(query, rcodes.servFail);
}

/**
 * Adds the records of the external name to which an ExternalName Service refers. If they can't be resolved, only the
 * alias is returned.
 */
async function withExternalRecords(forwarder: Forwarder, local: Resolution, { type }: Question): Promise<Resolution> {
  if (!local.continueAt || !forwarder.available) return local;
  // The flag is "recursion desired". The forwarder chooses the id.
  const query = encode({ type: "query", id: 0, flags: 0x100, questions: [{ name: local.continueAt, type }] });
  const reply = await forwarder.forward(query);
  return { ...local, answers: [...local.answers, ...(reply ? answersOf(reply) : [])] };
}

function answersOf(reply: Buffer): readonly Answer[] {
  try {
    return decode(reply).answers ?? [];
  } catch {
    // Treat an invalid answer like a missing one.
    return [];
  }
}
