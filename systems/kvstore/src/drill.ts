/** The kvstore part of `coracle drill kvstore`: a client, its operations, and the model of a key as a register. */
import {
  type Access,
  type DrillClient,
  type DrillPlugin,
  type Member,
  type Outcome,
  type RegisterInput,
  type RegisterOutput,
  registers,
  unreachable,
} from "@coracle/drill";
import type { LogStatus } from "@coracle/lease-log";
import { Client, following, show, type Target } from "./cli/client.ts";
import { heavyWork } from "./drill-heavy.ts";
import { KvStoreError, messageOf } from "./errors.ts";
import type { Reply } from "./reply.ts";
import { SECRET_FILES } from "./tls/policy.ts";

const PORT = 5555;
const TIMEOUT_MS = 1000;
const HEAVY_MS = 120_000;
const AUTH_SECRET = { name: "kvstore-auth", key: "password" } as const;
const TLS_SECRET = "kvstore-tls";

/**
 * Errors that guarantee that nothing was done. After any other error, the outcome is unknown. See the table in the
 * README.
 */
const NOTHING_DONE = /^(MOVED|CLUSTERDOWN|MASTERDOWN|LOADING|NOREPLICAS|TRYAGAIN|MISCONF|NOAUTH|WRONGPASS|ERR) /;

export const drill: DrillPlugin<string | null, RegisterInput, RegisterOutput> = {
  port: PORT,
  container: "kvstore",
  leader: "kvstore-leader",
  ...registers,
  connect: (access) => new FollowingClient(access),
  processId: async (access, member) => (await statusOf(access, member)).pid,
  heavy: (access, leader, prefix) =>
    heavyWork(prefix, async (work) => following({ ...(await targetOf(access, leader)), timeoutMs: HEAVY_MS }, work)),
  async unsettled(access, members) {
    const found = access.members();
    if (found.length < members) return `${members} members to have an address`;
    const all = await Promise.all(found.map((member) => statusOf(access, member).catch(() => undefined)));
    const primary = all.find((status) => status?.role === "primary");
    const silent = found.find((_, n) => all[n] === undefined);
    if (!primary && silent) throw unreachable(silent.name);
    if (!primary) return "a member to be the primary";
    if (primary.blocked !== undefined) return `writes to be taken again: ${primary.blocked}`;
    return primary.inSync.length < members ? `all members to be in sync (now ${primary.inSync.join(", ")})` : undefined;
  },
};

async function statusOf(access: Access, member: Member): Promise<LogStatus & { readonly pid: number }> {
  await using client = await open(access, member);
  return JSON.parse(show(await client.ask("STATUS")));
}

const open = async (access: Access, member: Member): Promise<Client> => Client.open(await targetOf(access, member));

async function targetOf(access: Access, { host, port }: Member): Promise<Target> {
  // There may be several passwords, one per line.
  const password = (await access.secret(AUTH_SECRET.name, AUTH_SECRET.key))?.split(/\r?\n/)[0];
  const read = (file: keyof typeof SECRET_FILES) => access.secret(TLS_SECRET, SECRET_FILES[file]);
  const cert = await read("cert");
  const tls = cert === undefined ? undefined : { members: { cert, key: await read("key"), ca: await read("ca") } };
  return { host, port, timeoutMs: TIMEOUT_MS, password, tls };
}

/**
 * Only the primary is asked, since replicas may be configured to answer with old data. When it is no longer the
 * primary, it ends the connection.
 */
async function openPrimary(access: Access, member: Member): Promise<Client> {
  const client = await open(access, member);
  try {
    const { role, primary }: LogStatus = JSON.parse(show(await client.ask("STATUS")));
    if (role === "primary") return client;
    throw new KvStoreError("connection", `MOVED 0 ${primary ?? ""}`);
  } catch (error) {
    await client[Symbol.asyncDispose]();
    throw error;
  }
}

/** Talks to one member at a time: the one to which the last reply pointed, or the next in turn. */
class FollowingClient implements DrillClient<RegisterInput, RegisterOutput> {
  readonly #access: Access;
  #client: Client | undefined;
  #turn = 0;
  #wanted: string | undefined;
  #isSent = false;

  constructor(access: Access) {
    this.#access = access;
  }

  async perform(key: string, input: RegisterInput): Promise<Outcome<RegisterOutput>> {
    this.#isSent = false;
    try {
      this.#client ??= await this.#open();
      this.#isSent = true;
      return { kind: "done", output: outputOf(input, await this.#client.ask(...wordsOf(key, input))) };
    } catch (error) {
      const reason = messageOf(error);
      this.close();
      this.#wanted = /^MOVED \d+ ([^.:]+)/.exec(reason)?.[1];
      const isUndone = !this.#isSent || (error instanceof KvStoreError && NOTHING_DONE.test(reason));
      return { kind: isUndone ? "refused" : "unknown", reason };
    }
  }

  close(): void {
    void this.#client?.[Symbol.asyncDispose]();
    this.#client = undefined;
  }

  async #open(): Promise<Client> {
    const members = this.#access.members();
    const member = members.find(({ name }) => name === this.#wanted) ?? members[this.#turn++ % members.length];
    this.#wanted = undefined;
    if (!member) throw new KvStoreError("connection", "No member has an address.");
    return openPrimary(this.#access, member);
  }
}

function wordsOf(key: string, input: RegisterInput): readonly string[] {
  if (input.op === "set") return ["SET", key, input.value];
  return [input.op === "get" ? "GET" : "DEL", key];
}

function outputOf(input: RegisterInput, reply: Reply): RegisterOutput {
  if (input.op === "delete") return Number(reply);
  return reply === null ? null : show(reply);
}
