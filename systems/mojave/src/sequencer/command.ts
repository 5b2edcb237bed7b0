/**
 * @format mojave: The sequencers' `log/`
 * Each entry is a command, encoded as a version, a kind and its content, in RLP.
 * @since 0.1.0: an entry ends with its transactions' senders. Previews recover the senders from the signatures.
 * @since 0.2.0: once all sequencers are upgraded, an entry of version 2 writes the record `min-version`. Older releases
 * stop at that entry.
 */
import { type Address, type Bytes, decodeRlp, encodeRlp, type RlpInput, toInteger } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { recordNames } from "../records/names.ts";
import type { RecordChange } from "../records/records.ts";

export type Command =
  /**
   * The transactions as they were received. They are added to every sequencer's pool. `senders` are those that the
   * leader has recovered from the signatures, which takes longer than all else that a standby does for a transfer.
   */
  | { readonly kind: "transactions"; readonly raw: readonly Bytes[]; readonly senders?: readonly Address[] }
  | { readonly kind: "block"; readonly block: Bytes; readonly seal: Bytes }
  | { readonly kind: "records"; readonly changes: readonly RecordChange[] };

/**
 * Increases when new commands are added. A sequencer stops at a command that it doesn't know, so a leader uses new
 * commands only once all sequencers know them.
 */
const COMMANDS_VERSION = 1;
/** The same encoding. It marks the entry that sets the version floor, so that releases before 0.2.0 stop there. */
const FLOOR_COMMANDS_VERSION = 2;
/**
 * The feature level that a sequencer reports to its leader. 2: it can take over payouts with tags, consolidations and
 * fee bumps. 3: it follows the rollup's policy, and knows commitments to several batches. 4: it heeds the version floor.
 */
export const SEQUENCER_VERSION = 4;
/** The level that all standbys need before the leader pays, rotates its key or changes the policy. */
export const POLICY_VERSION = 3;

/** Throws `invalid` if these records set a version floor above this program. */
export function requireVersion(changes: readonly RecordChange[]): void {
  for (const [name, value] of changes)
    if (name === recordNames.minVersion && value && toInteger(value) > SEQUENCER_VERSION)
      throw new MojaveError("invalid", "A newer version has run this rollup. Run that version here too.");
}

const KINDS = ["transactions", "block", "records"] as const;

const bodies: { readonly [K in Command["kind"]]: (command: Extract<Command, { kind: K }>) => readonly RlpInput[] } = {
  transactions: ({ raw }) => raw,
  block: ({ block, seal }) => [block, seal],
  records: ({ changes }) => changes.map(([name, value]) => (value ? [Buffer.from(name), value] : [Buffer.from(name)])),
};

export function encodeCommand(command: Command): Bytes {
  const body = (bodies[command.kind] as (command: Command) => readonly RlpInput[])(command);
  // The senders follow the body, where older sequencers ignore them.
  const senders = command.kind === "transactions" && command.senders ? [command.senders] : [];
  const setsFloor = command.kind === "records" && command.changes.some(([name]) => name === recordNames.minVersion);
  const version = setsFloor ? FLOOR_COMMANDS_VERSION : COMMANDS_VERSION;
  return encodeRlp([version, KINDS.indexOf(command.kind) + 1, body, ...senders]);
}

/** Returns views of `bytes`. Throws `invalid` if this version does not know the command. */
export function decodeCommand(bytes: Bytes): Command {
  const [version, kind, body, senders] = decodeRlp(bytes) as [Bytes, Bytes, readonly unknown[], Address[]?];
  if ((version[0] !== COMMANDS_VERSION && version[0] !== FLOOR_COMMANDS_VERSION) || !Array.isArray(body))
    throw new MojaveError("invalid", "The log has an entry of a newer version. Run that version here too.");
  switch (KINDS[(kind[0] ?? 0) - 1]) {
    case "transactions":
      return { kind: "transactions", raw: body as Bytes[], ...(senders && { senders }) };
    case "block":
      return { kind: "block", block: body[0] as Bytes, seal: body[1] as Bytes };
    case "records":
      return { kind: "records", changes: (body as Bytes[][]).map(changeOf) };
    default:
      throw new MojaveError("invalid", "The log has an entry of an unknown kind. Run the newest version here too.");
  }
}

const changeOf = ([name, value]: readonly Bytes[]): RecordChange => [Buffer.from(name as Bytes).toString(), value];
