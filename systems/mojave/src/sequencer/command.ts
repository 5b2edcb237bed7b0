/** The commands in the sequencers' log. Each is encoded as a version, a kind and its content, in RLP. */
import { type Bytes, decodeRlp, encodeRlp, type RlpInput } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import type { RecordChange } from "../records/records.ts";

export type Command =
  /** The transactions as they were received. They are added to every sequencer's pool. */
  | { readonly kind: "transactions"; readonly raw: readonly Bytes[] }
  | { readonly kind: "block"; readonly block: Bytes; readonly seal: Bytes }
  | { readonly kind: "records"; readonly changes: readonly RecordChange[] };

/**
 * Increases when new commands are added. A sequencer stops at a command that it doesn't know, so a leader uses new
 * commands only once all sequencers know them.
 */
export const COMMANDS_VERSION = 1;
/**
 * What a sequencer tells its leader. From 2 on, it can take over payouts that have tags, consolidations and raised
 * fees. From 3 on, it follows the rollup's policy, and knows commitments to several batches.
 */
export const SEQUENCER_VERSION = 3;

const KINDS = ["transactions", "block", "records"] as const;

const bodies: { readonly [K in Command["kind"]]: (command: Extract<Command, { kind: K }>) => readonly RlpInput[] } = {
  transactions: ({ raw }) => raw,
  block: ({ block, seal }) => [block, seal],
  records: ({ changes }) => changes.map(([name, value]) => (value ? [Buffer.from(name), value] : [Buffer.from(name)])),
};

export function encodeCommand(command: Command): Bytes {
  const body = (bodies[command.kind] as (command: Command) => readonly RlpInput[])(command);
  return encodeRlp([COMMANDS_VERSION, KINDS.indexOf(command.kind) + 1, body]);
}

/** Throws `invalid` if this version does not know the command. */
export function decodeCommand(bytes: Bytes): Command {
  const [version, kind, body] = decodeRlp(bytes) as [Bytes, Bytes, readonly unknown[]];
  if (version[0] !== COMMANDS_VERSION || !Array.isArray(body))
    throw new MojaveError("invalid", "The log has an entry of a newer version. Run that version here too.");
  switch (KINDS[(kind[0] ?? 0) - 1]) {
    case "transactions":
      // Copy the transactions. Views would keep the whole batch in memory.
      return { kind: "transactions", raw: (body as Bytes[]).map((raw) => Uint8Array.from(raw)) };
    case "block":
      return { kind: "block", block: body[0] as Bytes, seal: body[1] as Bytes };
    case "records":
      return { kind: "records", changes: (body as Bytes[][]).map(changeOf) };
    default:
      throw new MojaveError("invalid", "The log has an entry of an unknown kind. Run the newest version here too.");
  }
}

const changeOf = ([name, value]: readonly Bytes[]): RecordChange => [Buffer.from(name as Bytes).toString(), value];
