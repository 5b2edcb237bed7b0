/**
 * Runs the commands that change CONFIG values, users or function libraries. A command first takes effect here, and leaves
 * its changes in `session.unconfirmed`. Its reply, or that of its EXEC, waits until all shards have them.
 */
import { OK, type Reply, ReplyError, SimpleString } from "../../reply.ts";
import { type Item, idOf, type SettingKind, type SettingName } from "../../shards/settings/entry.ts";
import { MAX_METADATA_NAME_BYTES, type MetadataChange } from "../../store/metadata.ts";
import { readSetting, type StoredItem, settingNames } from "../../store/settings.ts";
import type { MaybePromise } from "../../turns.ts";
import { type CommandResult, type ExecutionContext, fullNameOf } from "../command.ts";
import type { ConfigChange } from "../settings/member-config.ts";
import { caveatOf } from "../settings/settings.ts";
import { nextItem, type TextChange } from "../settings/stored-settings.ts";
import type { Session } from "./session.ts";
import type { QueuedCommand } from "./transaction.ts";

/** The last change of each name. */
export interface Unconfirmed {
  readonly config: Map<string, ConfigChange>;
  readonly items: Map<string, Item>;
}

const CHANGES_CONFIG = /^config\|(set|reset)$/;
const CHANGES_ITEMS = /^(acl\|(setuser|deluser)|function\|(load|delete|flush|restore))$/;

const isOneOf = (names: RegExp, { command, args }: QueuedCommand): boolean =>
  command.subcommands !== undefined && names.test(fullNameOf(command, args));

export const changesSettings = (call: QueuedCommand): boolean =>
  isOneOf(CHANGES_CONFIG, call) || isOneOf(CHANGES_ITEMS, call);

/** No error, since the command has taken effect, and programs must go on. But not the plain OK either. */
export const okBut = (caveat: string | undefined): Reply =>
  caveat === undefined ? OK : new SimpleString(`OK, but ${caveat.replace(/[\r\n]/g, " ")}`);

/** An error, since nobody may take a user for deleted who can still log in somewhere. */
const unlessIncomplete = (reply: Reply, caveat: string | undefined): Reply =>
  caveat === undefined ? reply : new ReplyError(`INCOMPLETE done on this shard, but ${caveat}`);

function unconfirmedOf(session: Session): Unconfirmed {
  session.unconfirmed ??= { config: new Map(), items: new Map() };
  return session.unconfirmed;
}

function takeAll<T>(changes: Map<string, T>): readonly T[] {
  const taken = [...changes.values()];
  changes.clear();
  return taken;
}

/** Applies valid CONFIG values here at once, and then stores them. Undefined resets one. */
export function changeConfig(session: Session, values: ReadonlyMap<string, string | undefined>): MaybePromise<Reply> {
  const { config } = unconfirmedOf(session);
  for (const [name, value] of values) config.set(name, session.server.settings.config.change(name, value));
  return session.transaction.isExecuting ? OK : confirmConfig(session);
}

async function confirmConfig(session: Session): Promise<Reply> {
  const changes = takeAll(unconfirmedOf(session).config);
  return changes.length === 0 ? OK : okBut((await session.server.settings.storeConfig(changes)).caveat);
}

const isStorable = (name: string): boolean => name !== "" && name.length <= MAX_METADATA_NAME_BYTES;

/** The present version of a user or library, if shards share them. */
export const sharedSetting = (
  { server }: Session,
  { space }: ExecutionContext,
  setting: SettingName,
): StoredItem | undefined =>
  server.settings.stored.isShared && isStorable(setting.name) ? readSetting(space.parts, setting) : undefined;

/** Plans changes for the whole store. */
export function planChanges(
  session: Session,
  context: ExecutionContext,
  kind: SettingKind,
  changes: readonly MetadataChange[],
  how?: Pick<TextChange, "isEdit" | "command">,
): Required<Pick<CommandResult, "operations" | "afterCommit">> {
  const { settings, metadata } = session.server;
  if (kind !== "config" && !settings.stored.isShared)
    return { operations: metadata.changeNow(kind, changes, context), afterCommit: [] };
  const items = changes.map(([name, text]) => nextItem(context.space.parts, { kind, name, text, ...how }, context.now));
  return { operations: settings.stored.write(context.space, items), afterCommit: [() => remember(session, items)] };
}

function remember(session: Session, items: readonly Item[]): void {
  for (const item of items) unconfirmedOf(session).items.set(idOf(item), item);
}

/** Makes the reply also wait for earlier deletions, of `name` or else of all names, since a shard may have missed them. */
export function awaitingDeletions(
  session: Session,
  { space: { parts } }: ExecutionContext,
  result: CommandResult,
  { kind, name }: { readonly kind: SettingKind; readonly name?: string },
): CommandResult {
  const { sync, stored } = session.server.settings;
  if (!sync?.hasPeers || !stored.isShared) return result;
  const tombstones = (name === undefined ? settingNames(parts, kind) : [name].filter(isStorable))
    .map((deleted) => readSetting(parts, { kind, name: deleted }))
    .filter(({ stamp, text }) => stamp && !text);
  return { ...result, afterCommit: [...(result.afterCommit ?? []), () => remember(session, tombstones)] };
}

/** Runs a command that uses `planChanges`, again if need be. */
export async function runEverywhere(session: Session, run: () => Promise<Reply>): Promise<Reply> {
  const { settings } = session.server;
  if (settings.sync) await settings.sync.catchUp();
  let reply: Reply = null;
  const outcome = await settings.commitEverywhere(async () => {
    const latest = await run();
    if (reply === null || reply instanceof ReplyError || latest instanceof ReplyError) reply = latest;
    return takeAll(unconfirmedOf(session).items);
  });
  return unlessIncomplete(reply, caveatOf(outcome));
}

/** Like `runEverywhere`, for a transaction with such commands. It runs only once. */
export async function execEverywhere(
  session: Session,
  queued: readonly QueuedCommand[],
  exec: () => Promise<Reply>,
): Promise<Reply> {
  const { settings } = session.server;
  let replies = null as Reply;
  const outcome = await settings.commitEverywhere(async () => {
    if (settings.sync && queued.some((call) => isOneOf(CHANGES_ITEMS, call))) await settings.sync.catchUp();
    replies = await exec();
    return takeAll(unconfirmedOf(session).items);
  }, 1);
  const configReply = await confirmConfig(session);
  if (!Array.isArray(replies)) return replies;
  return replies.map((reply: Reply, i) => {
    const call = queued[i] as QueuedCommand;
    if (reply instanceof ReplyError) return reply;
    if (isOneOf(CHANGES_CONFIG, call)) return configReply;
    return isOneOf(CHANGES_ITEMS, call) ? unlessIncomplete(reply, caveatOf(outcome)) : reply;
  });
}
