/** Asks members for the snapshots of one backup, and remembers which of them have failed, so that others are tried. */
import { Client, chunksFrom, formatReply, type Target } from "../client/client.ts";
import type { MemberStatus } from "../client/status.ts";
import { KvStoreError } from "../errors.ts";
import { type Reply, SimpleString } from "../reply.ts";
import type { Snapshot } from "./backup-options.ts";

const addressOf = ({ host, port }: Target): string => `${host}:${port}`;

export class SnapshotSources {
  readonly #failures = new Map<string, string>();
  readonly #onBytes: (count: number) => void;

  constructor(onBytes: (count: number) => void = () => {}) {
    this.#onBytes = onBytes;
  }

  /** One message for each member that has failed. */
  get failures(): readonly string[] {
    return [...this.#failures.values()];
  }

  readonly isUsable = (member: Target): boolean => !this.#failures.has(addressOf(member));

  /** Its errors, and those of the chunks, name the member. */
  async open(member: Target): Promise<Snapshot> {
    const client = await Client.open(member);
    const close = () => client[Symbol.asyncDispose]();
    // Ask now, since damage may end the member's process. A user who may only take snapshots gets no status.
    const status = await client
      .call("STATUS")
      .then((reply) => JSON.parse(formatReply(reply)) as MemberStatus)
      .catch(() => undefined);
    const blame = (cause: unknown): unknown => {
      if (!(cause instanceof KvStoreError)) return cause;
      const message = `The copy of ${status?.id ?? "the member"} at ${addressOf(member)} failed: ${cause.message}`;
      this.#failures.set(addressOf(member), message);
      return new KvStoreError(cause.code, message, { cause });
    };
    try {
      const at = positionIn(await client.call("SNAPSHOT"));
      return {
        ...at,
        from: member.host,
        missing: [],
        chunks: chunksOf(client, this.#onBytes, blame),
        [Symbol.asyncDispose]: close,
      };
    } catch (error) {
      await close();
      throw blame(error);
    }
  }
}

async function* chunksOf(
  client: Client,
  onBytes: (count: number) => void,
  blame: (cause: unknown) => unknown,
): AsyncGenerator<Buffer> {
  try {
    for await (const chunk of chunksFrom(client)) {
      onBytes(chunk.length);
      yield chunk;
    }
  } catch (error) {
    throw blame(error);
  }
}

export function positionIn(reply: Reply): Pick<Snapshot, "epoch" | "index"> {
  const match = reply instanceof SimpleString && /^SNAPSHOT (\d+) (\d+)$/.exec(reply.text);
  if (!match) throw new KvStoreError("protocol", "The server does not know SNAPSHOT. Is it a kvstore of this version?");
  return { epoch: Number(match[1]), index: Number(match[2]) };
}
