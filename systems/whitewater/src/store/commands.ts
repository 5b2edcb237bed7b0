/**
 * @format whitewater: The commands in the log
 * Each command is one byte for its kind, followed by etcd's request message. Where possible, the message is stored
 * exactly as the client sent it. Restore entries and command 15 are guarded, but only reachable members are checked.
 * @since preview 2: restore entries. Older releases stop at the entries of `snapshot restore --replace`. They refuse
 * the entries of a restore that keeps revisions and leases. They don't restore alarms.
 * @since preview 2: changes of users and roles, and the sender of each command while authentication is on. Older
 * releases ignore both and admit everybody, so creating a user is guarded. To downgrade, use an empty disk and a
 * backup.
 * @since 0.2.0: each command begins with its time, as field 2047 (milliseconds, as a double). Older releases skip the
 * field.
 * @since 0.3.0: field 5 of `restoreFinish` marks the leases that the restore ends. Ordinary `leaseExpire` entries then
 * remove those leases. Older releases ignore the field.
 * @since 0.4.0: the `label` of a restore, used to resume it after an interruption. Older releases ignore it.
 * @since 0.4.0: command 15 closes a store whose standby was promoted. Older releases ignore it, and serve clients.
 * @since 0.5.0: field 2 of command 15 is the backup agent's note, written after a store is restored in place or
 * reopened. Older members ignore it. An older standby stops, and asks to be upgraded.
 */

import { accountCommands, splitAuthInfo } from "../accounts/commands.ts";
import { bool, bytes, id, int, many, text } from "../proto/fields.ts";
import { compactionRequest, deleteRangeRequest, putRequest, txnRequest } from "../proto/kv.ts";
import { leaseGrantRequest, leaseRevokeRequest } from "../proto/lease.ts";
import { alarmRequest } from "../proto/maintenance.ts";
import { type Draft, type Message, message } from "../proto/message.ts";

/** `renewals` is the lease's number of renewals when its time ran out. */
const leaseRef = message("whitewater.LeaseMark", { id: id(1), renewals: int(2) });
const leaseRefs = message("whitewater.LeaseMarks", { leases: many(1, () => leaseRef) });

const restoreBegin = message("whitewater.ReplaceBegin", { id: text(1), label: text(2), isLocal: bool(3) });
const restorePart = message("whitewater.ReplacePart", { id: text(1), number: int(2), body: bytes(3) });
const restoreFinish = message("whitewater.ReplaceFinish", {
  id: text(1),
  parts: int(2),
  sum: int(3),
  isFirst: bool(4),
  marksStaleLeases: bool(5),
});
const restoreDrop = message("whitewater.ReplaceDrop", { id: text(1), parts: int(2) });
/** An empty reason opens the store. An empty note leaves the one that it has. */
const setClosed = message("whitewater.SetClosed", { reason: text(1), note: text(2) });

/** Never reuse a number, because logs and snapshots contain them. */
export const commands = {
  put: [1, putRequest],
  deleteRange: [2, deleteRangeRequest],
  txn: [3, txnRequest],
  compact: [4, compactionRequest],
  leaseGrant: [5, leaseGrantRequest],
  leaseRevoke: [6, leaseRevokeRequest],
  leaseRenew: [7, leaseRefs],
  leaseExpire: [8, leaseRefs],
  alarm: [9, alarmRequest],
  restoreBegin: [10, restoreBegin],
  restorePart: [11, restorePart],
  restoreFinish: [12, restoreFinish],
  restoreDrop: [13, restoreDrop],
  restoreBeginBackup: [14, restoreBegin],
  setClosed: [15, setClosed],
  ...accountCommands,
} as const satisfies Readonly<Record<string, readonly [number, Message<never> | Message<unknown>]>>;

export type CommandName = keyof typeof commands;

const namesByNumber = new Map<number | undefined, CommandName>(
  Object.entries(commands).map(([name, [number]]) => [number, name as CommandName]),
);

export const commandNameOf = (command: Uint8Array): CommandName | undefined =>
  namesByNumber.get((splitAuthInfo(command)?.command ?? command)[0]);

const allowedWithoutSpace = new Set<CommandName | undefined>([
  "deleteRange",
  "compact",
  "leaseRevoke",
  "leaseRenew",
  "leaseExpire",
  "alarm",
  "signIn",
  "setClosed",
]);

/**
 * Whether the command frees space or lets an operator continue. etcd accepts these commands even under its NOSPACE
 * alarm.
 */
export const isAllowedWithoutSpace = (command: Uint8Array): boolean => allowedWithoutSpace.has(commandNameOf(command));

/** These change no data. An agent that has a user of its own must sign in to open the store again. */
export const allowedWhileClosed: ReadonlySet<CommandName | undefined> = new Set(["setClosed", "signIn"] as const);

export type Request<N extends CommandName> = (typeof commands)[N][1] extends Message<infer T> ? T : never;

export function encodeCommand<N extends CommandName>(name: N, request: Draft<Request<N>>): Buffer {
  const [, type] = commands[name];
  return wrapCommand(name, (type as Message<unknown>).encode(request as Draft<unknown>));
}

/** `body` is the encoded request. */
export function wrapCommand(name: CommandName, body: Uint8Array): Buffer {
  const command = Buffer.allocUnsafe(body.length + 1);
  command[0] = commands[name][0];
  command.set(body, 1);
  return command;
}
