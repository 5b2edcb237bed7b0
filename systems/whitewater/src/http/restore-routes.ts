/** The HTTP routes that restore a backup: begin, upload parts, finish. Nothing is visible before `finish`. */
import type { Raft } from "@coracle/raft";
import { WhitewaterError } from "../errors.ts";
import { askOthers, featureReplies, membersWithoutFeature } from "../membership/features.ts";
import { badRequest, jsonBody, type RouteRequest } from "./call.ts";
import type { RunningMember } from "./context.ts";
import { json, type RouteResponse } from "./response.ts";
import { RESTORE_ROOM, type RestoreHeadway, type RestoreOutlook } from "./restore-messages.ts";

const ROOM_TIMEOUT_MS = 3000;

export async function getOutlook({ raft, store, kv, room }: RunningMember, call: RouteRequest): Promise<RouteResponse> {
  await raft.readBarrier(call.signal);
  const others = await askOthers(raft, RESTORE_ROOM, ROOM_TIMEOUT_MS);
  const { id: self, members } = raft.status();
  const roomOf = (id: string) => {
    const answer = others.find((other) => other.id === id)?.answer;
    return answer ? JSON.parse(answer) : undefined;
  };
  const staged = store.stagedRestore;
  return json({
    members: members.map(({ id, name }) => ({ name, room: id === self ? room() : roomOf(id) })),
    partBytes: kv.restores.partBytes,
    staged: staged && { id: staged.id, label: staged.label, parts: staged.parts },
  } satisfies RestoreOutlook);
}

/** Without a read barrier, which would wait for the very entry that is asked about. */
export function getHeadway({ store: { stagedRestore } }: RunningMember, call: RouteRequest): RouteResponse {
  if (stagedRestore?.id !== idOf(call)) throw new WhitewaterError("not-found", "This restore is not under way.");
  return json({ loadedBytes: stagedRestore.keys.sizeBytes } satisfies RestoreHeadway);
}

/** With `?copy`, the parts are a full backup, with history, leases and users. Otherwise they are keys and values. */
export async function beginRestore({ raft, kv }: RunningMember, call: RouteRequest): Promise<RouteResponse> {
  const isCopy = call.query.has("copy");
  // A member that can't restore at all gives an empty reply. One that can't restore a full backup gives an older one.
  await checkMembers(raft, (answer) => (isCopy ? answer === featureReplies["knows-restore"] : answer !== ""));
  const { partBytes } = kv.restores;
  const label = call.query.get("label") ?? "";
  return json({ id: await kv.restores.begin(call.signal, isCopy, { label }), partBytes, isCopy }, 201);
}

/**
 * Refuses a restore if a member's version does not support it. Members that can't be reached don't prevent it: they
 * must be upgraded before they come back.
 */
async function checkMembers(
  raft: Pick<Raft, "status" | "request">,
  hasFeature: (answer: string) => boolean,
): Promise<void> {
  const outdated = (await membersWithoutFeature(raft, "knows-restore", hasFeature)).filter(
    ({ isUnreachable }) => !isUnreachable,
  );
  if (outdated.length === 0) return;
  const names = outdated.map(({ name }) => name).join(", ");
  throw new WhitewaterError("conflict", `${names}: an older version, which can't restore. Upgrade it first.`);
}

/**
 * The path is `ID/NUMBER`. The body is `rows` as in store/staged-restore.ts, or `backupPart` as in
 * store/backup-restore.ts.
 */
export async function addPart({ kv }: RunningMember, call: RouteRequest): Promise<RouteResponse> {
  const [, id, number] = /^([0-9a-f]{16})\/(\d{1,9})$/.exec(call.rest) ?? [];
  if (id === undefined) throw badRequest("The path is /v1/restore/ID/NUMBER.");
  const body = await call.body(kv.restores.partBytes);
  return json({ parts: await kv.restores.add({ id, number: Number(number), body }, call.signal) });
}

/** `sum` is the checksum of the parts. With `isFirst`, the restore is refused if the store has keys. */
export async function finishRestore({ kv }: RunningMember, call: RouteRequest): Promise<RouteResponse> {
  const { parts, sum, isFirst = false } = await jsonBody(call);
  if (!isCount(parts) || !isCount(sum) || typeof isFirst !== "boolean")
    throw badRequest("parts and sum: whole numbers; isFirst: true or false.");
  const { revision, keys } = await kv.restores.finish({ id: idOf(call), parts, sum, isFirst }, call.signal);
  return json({ revision, keys });
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;

export async function dropRestore({ kv }: RunningMember, call: RouteRequest): Promise<RouteResponse> {
  await kv.restores.drop(idOf(call), call.signal);
  return json({});
}

function idOf({ rest }: RouteRequest): string {
  if (!/^[0-9a-f]{16}$/.test(rest)) throw badRequest("The path is /v1/restore/ID.");
  return rest;
}
