/**
 * Finds out on which port each member serves etcd's clients. In Kubernetes all members use the same one. On a single
 * machine they can't, and clients such as Patroni use the addresses in the list of members. So members ask each other,
 * at startup and then every minute.
 */
import type { Raft } from "@coracle/raft";

/** Name of the request. Members of earlier versions don't answer it with a port. */
export const ETCD_PORT = "etcd-port";

const POLL_MS = 1000;
const REQUEST_TIMEOUT_MS = 1000;
/** Ask again after this time, because a restarted member may have another port. */
const REFRESH_MS = 60_000;

export class EtcdPorts {
  readonly #raft: Pick<Raft, "status" | "request">;
  readonly #portsByMember = new Map<string, { readonly port: number | undefined; readonly at: number }>();
  readonly #timer: NodeJS.Timeout;
  #isAsking = false;

  constructor(raft: Pick<Raft, "status" | "request">) {
    this.#raft = raft;
    this.#timer = setInterval(() => void this.check(), POLL_MS);
    this.#timer.unref();
  }

  /** Undefined if the port is unknown, for example if the member does not answer. */
  of(id: string): number | undefined {
    return this.#portsByMember.get(id)?.port;
  }

  /** Asks all members that have not answered recently. Never rejects. */
  async check(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const { id: self, members } = this.#raft.status();
    const now = performance.now();
    const isDue = (id: string): boolean =>
      now - (this.#portsByMember.get(id)?.at ?? Number.NEGATIVE_INFINITY) >= REFRESH_MS;
    const due = members.filter(({ id }) => id !== self && isDue(id));
    await Promise.all(due.map(({ id }) => this.#ask(id, now)));
    for (const id of this.#portsByMember.keys())
      if (!members.some((member) => member.id === id)) this.#portsByMember.delete(id);
    this.#isAsking = false;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  async #ask(id: string, at: number): Promise<void> {
    const reply = this.#raft.request(id, ETCD_PORT, new Uint8Array(), AbortSignal.timeout(REQUEST_TIMEOUT_MS));
    const answer = await reply.catch(() => undefined);
    if (answer === undefined) return;
    const port = Number(Buffer.from(answer).toString());
    const isPort = Number.isInteger(port) && port > 0 && port < 65_536;
    this.#portsByMember.set(id, { port: isPort ? port : undefined, at });
  }
}
