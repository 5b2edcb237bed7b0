/** Carries the application's requests from a replica to its primary, over the members' connections. */
import { type WireEndpoint, WireError } from "@coracle/wire";
import { LeaseLogError } from "../errors.ts";
import type { Forwarding } from "../guard-types.ts";
import { answerCall, type CallHandlers } from "../integrity/peer-calls.ts";

const METHOD = "forward";
/** What all earlier versions answer. A remote failure has only a text, and an overloaded primary sends one too. */
const UNKNOWN_METHOD = `no such method: ${METHOD}`;

export class Forwarder implements Forwarding {
  onRequest: Forwarding["onRequest"];
  readonly #route: () => readonly [endpoint: Pick<WireEndpoint, "request">, primary: string | undefined];

  constructor(route: () => readonly [Pick<WireEndpoint, "request">, string | undefined]) {
    this.#route = route;
  }

  async request(body: Uint8Array, timeoutMs: number, to?: string): Promise<Buffer | undefined> {
    const [endpoint, primary] = this.#route();
    const member = to ?? primary;
    if (member === undefined) throw new LeaseLogError("not-primary", "no primary is known");
    return endpoint.request(member, METHOD, body, { timeoutMs }).catch((cause: unknown) => {
      const failure = cause instanceof WireError && cause.code === "remote" ? cause.message : undefined;
      if (failure === UNKNOWN_METHOD) return undefined;
      const what = failure === undefined ? "did not answer" : `answered: ${failure}`;
      throw new LeaseLogError("indeterminate", `${to ?? `the primary ${primary}`} ${what}`, { cause });
    });
  }

  /** Answers a forwarded request, or else one of the log's own `calls`. */
  answer(calls: CallHandlers, from: string, method: string, payload: Buffer): Promise<Uint8Array> {
    return method === METHOD && this.onRequest
      ? this.onRequest(payload, from)
      : answerCall(calls, from, method, payload);
  }
}
