/** Builds a `DrillPlugin` for a user's own service from a few options: its protocol or client, port and leader rule. */

import { randomUUID } from "node:crypto";
import { joinHostPort } from "@coracle/base/address";
import { DrillError, isDrillError } from "../errors.ts";
import type { Access, DrillClient, DrillPlugin, LeaderRule, Member, Outcome } from "../plugin.ts";
import type { RegisterOutput } from "../register.ts";
import { reasonOf, unreachable } from "../wait.ts";
import type { Connection, Protocol, ProtocolSettings, ServiceClient, ServiceTarget } from "./client.ts";
import { etcd } from "./etcd.ts";
import { http } from "./http.ts";
import { counter, type ServiceInput, store } from "./models.ts";
import { redis } from "./redis.ts";

/** The protocols that need no module. */
export const protocols = { redis, etcd, http } satisfies Readonly<Record<string, Protocol>>;

export interface ServiceOptions extends ProtocolSettings, Pick<DrillPlugin, "port" | "container"> {
  readonly client: keyof typeof protocols | ServiceClient;
  /** Default: the member for which the client's `isLeader` is true. */
  readonly leader?: LeaderRule | undefined;
}

/**
 * Every second client gives up early, and so finds the next leader soon. The others wait as applications without a
 * timeout do. They are still connected when a deposed leader wakes up, and see what it then acknowledges.
 */
const SHORT_TIMEOUT_MS = 1000;
const LONG_TIMEOUT_MS = 20_000;
/** For a slow service, the short timeout is raised to this multiple of its idle read latency. */
const READ_LATENCY_FACTOR = 3;
/** Timeout of leader and health checks. A forwarded port may take seconds to open. */
const PROBE_TIMEOUT_MS = 5000;

/** Throws `bad-plan` if the client lacks a function, or nothing says who leads. */
export function serviceDrill(options: ServiceOptions): DrillPlugin<unknown, ServiceInput, RegisterOutput> {
  const { client, port, container } = options;
  // All connections share the user's module, so `functionsOf` leaves out any `close` that it exports.
  const protocol: Protocol = typeof client === "string" ? protocols[client] : { open: () => functionsOf(client) };
  const capabilities = protocol.open(options);
  if (!capabilities.read || !(capabilities.write ?? capabilities.add))
    throw new DrillError("bad-plan", "The drill's module must export read and write, or read and add for a counter.");
  const sessionWith = (access: Access, member: Member) => new Session(protocol.open(options), access, member);
  const withSession = async <T>(access: Access, member: Member, work: (session: Session) => Promise<T>): Promise<T> => {
    const session = sessionWith(access, member);
    return work(session).finally(() => session.close());
  };
  const askIsLeader = (access: Access, member: Member) =>
    withSession(access, member, (session) => session.isLeader(PROBE_TIMEOUT_MS));
  const leader = options.leader ?? (capabilities.isLeader && { ask: askIsLeader });
  if (!leader)
    throw new DrillError(
      "bad-plan",
      'Say who leads, under "coracle" in package.json: "leader": { "lease": NAME }, { "label": "KEY=VALUE" } or { "command": [...] }.',
    );
  let clients = 0;
  let readMs = 0;
  return {
    port,
    container,
    leader,
    ...(capabilities.write ? store : counter),
    connect(access, purpose) {
      const number = clients++;
      const waitsLong = purpose === "read-back" || number % 2 === 1;
      const timeoutMs = waitsLong ? LONG_TIMEOUT_MS : Math.max(SHORT_TIMEOUT_MS, READ_LATENCY_FACTOR * readMs);
      return clientOf(protocol, access, { number, timeoutMs }, (member) => sessionWith(access, member));
    },
    async unsettled(access, members) {
      if (access.members().length < members) return `${members} members to have an address`;
      for (const member of access.members()) {
        const problem = await withSession(access, member, async (session) => {
          const reason = await session.whyNotReady(member.name === access.leader?.());
          readMs = session.readMs ?? readMs;
          return reason;
        });
        if (problem !== undefined) return problem;
      }
      return undefined;
    },
  };
}

function functionsOf({ read, write, add, isLeader, isInSync }: ServiceClient): Connection {
  return {
    read,
    ...(write && { write }),
    ...(add && { add }),
    ...(isLeader && { isLeader }),
    ...(isInSync && { isInSync }),
  };
}

/** A client that keeps one member until a call fails, then moves to the leader (or to the next, if all serve). */
function clientOf(
  { isServedByAll }: Protocol,
  access: Access,
  { number, timeoutMs }: { readonly number: number; readonly timeoutMs: number },
  sessionWith: (member: Member) => Session,
): DrillClient<ServiceInput, RegisterOutput> {
  let nextMemberIndex = number;
  let session: Session | undefined;
  const close = (): void => {
    session?.close();
    session = undefined;
  };
  const open = async (): Promise<Session> => {
    const all = access.members();
    const member = isServedByAll
      ? all[nextMemberIndex++ % all.length]
      : all.find(({ name }) => name === access.leader?.());
    if (!member) throw new DrillError("not-settled", "nobody leads");
    session = sessionWith(member);
    // The member may have restarted as a replica, which is allowed to return stale values.
    if (isServedByAll || (await session.isLeader(timeoutMs))) return session;
    throw new DrillError("not-settled", `${member.name} does not lead`);
  };
  const perform = async (key: string, input: ServiceInput): Promise<Outcome<RegisterOutput>> => {
    // A failure before the operation is sent means that it did not happen; after that, it may have.
    let kind: "refused" | "unknown" = "refused";
    try {
      const current = session ?? (await open());
      kind = "unknown";
      return { kind: "done", output: await current.perform(key, input, timeoutMs) };
    } catch (error) {
      close();
      return { kind, reason: reasonOf(error) };
    }
  };
  return { perform, close };
}

/** A connection to one member, with a time limit for each call. */
class Session {
  readonly #connection: Connection;
  readonly #target: Omit<ServiceTarget, "signal">;
  /** How long the last read of `whyNotReady` took; undefined if it made none. */
  readMs: number | undefined;

  constructor(connection: Connection, access: Access, member: Member) {
    const url = `http://${joinHostPort(member.host, member.port)}`;
    this.#connection = connection;
    this.#target = { ...member, url, secret: (name, key) => access.secret(name, key) };
  }

  /** True if the client can't tell. */
  isLeader(timeoutMs: number): Promise<boolean> {
    return this.#withTimeout(timeoutMs, async (target) =>
      this.#connection.isLeader ? this.#connection.isLeader(target) : true,
    );
  }

  perform(key: string, input: ServiceInput, timeoutMs: number): Promise<RegisterOutput> {
    const connection = this.#connection;
    return this.#withTimeout(timeoutMs, async (target) => {
      if (input.op === "set") {
        await connection.write?.(target, key, input.value);
        return "OK";
      }
      const value = await (input.op === "add" ? connection.add?.(target) : connection.read(target, key));
      if (connection.write) return value === undefined || value === null ? null : String(value);
      if (/^\d+$/.test(String(value).trim())) return Number(value);
      throw new DrillError("bad-plan", `a counter's read and add must return its number, not ${excerpt(value)}`);
    });
  }

  /**
   * Returns why the member is not ready for the next fault, or undefined. The leader must read back a test write, so
   * that a misconfiguration shows up before any fault, and not as lost writes.
   */
  async whyNotReady(isLeader: boolean): Promise<string | undefined> {
    const { name } = this.#target;
    try {
      const isInSync = await this.#withTimeout(PROBE_TIMEOUT_MS, async (target) => this.#connection.isInSync?.(target));
      if (isInSync === false) return `${name} to catch up`;
      if (isLeader) await this.#probe();
      return undefined;
    } catch (error) {
      if (isNoAnswer(error)) throw unreachable(name, error);
      return `${name} to serve (${reasonOf(error)})`;
    }
  }

  close(): void {
    this.#connection.close?.();
  }

  async #probe(): Promise<void> {
    const key = `drill:probe:${randomUUID()}`;
    const read = async (): Promise<RegisterOutput> => {
      const begun = performance.now();
      const value = await this.perform(key, { op: "get" }, PROBE_TIMEOUT_MS);
      this.readMs = Math.ceil(performance.now() - begun);
      return value;
    };
    const before = await read();
    if (!this.#connection.write) return;
    if (before !== null) throw new DrillError("bad-plan", `a new key was read as ${excerpt(before)}, not as null`);
    await this.perform(key, { op: "set", value: "probe" }, PROBE_TIMEOUT_MS);
    const after = await read();
    if (after !== "probe") throw new DrillError("bad-plan", `"probe" was written, and read as ${excerpt(after)}`);
  }

  #withTimeout<T>(timeoutMs: number, call: (target: ServiceTarget) => Promise<T>): Promise<T> {
    const end = new AbortController();
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        reject(new DrillError("unreachable", `no answer within ${timeoutMs} ms`));
        end.abort();
      }, timeoutMs);
      call({ ...this.#target, signal: end.signal })
        .then(resolve, reject)
        .finally(() => clearTimeout(timer));
    });
  }
}

const MAX_EXCERPT_LENGTH = 80;

/** A wrong path may be answered with a whole web page. */
function excerpt(value: unknown): string {
  const text = String(JSON.stringify(value));
  return text.length > MAX_EXCERPT_LENGTH ? `${text.slice(0, MAX_EXCERPT_LENGTH)}...` : text;
}

/** Whether the member gave no answer at all, as opposed to a wrong one. */
const isNoAnswer = (error: unknown): boolean =>
  isDrillError(error, "unreachable") ||
  (error instanceof Error &&
    (/^(ECONN|EPIPE|EHOST|ENET|EADDR|ETIMEDOUT|UND_ERR_|ERR_STREAM_PREMATURE)/.test(
      String((error as NodeJS.ErrnoException).code),
    ) ||
      isNoAnswer(error.cause)));
