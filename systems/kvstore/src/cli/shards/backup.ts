/**
 * Copies all shards at about the same moment. Each snapshot tells which slots it has, and they are only taken if each slot
 * is in exactly one. So slots may move meanwhile.
 */
import { randomUUID } from "node:crypto";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import { KvStoreError } from "../../errors.ts";
import type { ShardLayout } from "../../server/cluster/layout.ts";
import type { SnapshotHeader } from "../../store/snapshot.ts";
import type { Snapshot } from "../backup.ts";
import { PARTIAL } from "../backup-file.ts";
import { Client, chunksFrom, type Target } from "../client.ts";
import { replicaAmong } from "../members.ts";
import { type Found, keysIn } from "../snapshot-keys.ts";
import { allEnded, coverAllSlots, primaryTarget, targetAt, withAllSlots } from "./layout.ts";
import { mergeCopies, type ShardCopy, surveyOf } from "./merge.ts";

/** The copies of the shards lie in the folder until the snapshot is disposed of. */
export async function snapshotOfShards(target: Target, dir: string, fromReplica: boolean): Promise<Snapshot> {
  const prefix = join(dir, randomUUID());
  const files = new Set<string>();
  const removeFiles = async (): Promise<void> => {
    for (const file of files) await rm(file, { force: true });
  };
  const memberOf = async (shard: ShardLayout): Promise<Target> =>
    fromReplica
      ? replicaAmong(
          shard.members.map((member) => targetAt(target, member)),
          `of shard ${shard.shard}`,
        )
      : primaryTarget(target, shard);
  try {
    return await withAllSlots(target, async (owners) => {
      const members = await allEnded(owners.map(memberOf));
      const names = owners.map(({ shard }) => `${prefix}-shard${shard}${PARTIAL}`);
      for (const name of names) files.add(name);
      const copies = await copyAll(members, names);
      if (!copies?.[0]) return undefined;
      const { epoch, index } = copies[0].header;
      const from = members.map(({ host }) => host).join(", ");
      return { epoch, index, from, chunks: mergeCopies(copies), [Symbol.asyncDispose]: removeFiles };
    });
  } catch (error) {
    await removeFiles();
    throw error;
  }
}

/** Resolves with undefined, and reads no further than the headers, if the snapshots do not fit together. */
async function copyAll(members: readonly Target[], files: readonly string[]): Promise<ShardCopy[] | undefined> {
  const clients: Client[] = [];
  const contents: AsyncGenerator<Found>[] = [];
  try {
    const begun = await allEnded(
      members.map(async (member, i) => {
        const client = await Client.open(member);
        clients.push(client);
        await client.ask("SNAPSHOT");
        const file = files[i] as string;
        const content = keysIn(savedIn(file, chunksFrom(client)));
        contents.push(content);
        const { header } = (await content.next()).value as { header: SnapshotHeader };
        return { file, header, content };
      }),
    );
    if (!fitTogether(begun.map(({ header }) => header))) return undefined;
    return await allEnded(begun.map(async ({ content, ...copy }) => ({ ...copy, ...(await surveyOf(content)) })));
  } finally {
    for (const content of contents) await content.return(undefined);
    for (const client of clients) await client[Symbol.asyncDispose]();
  }
}

function fitTogether(headers: readonly SnapshotHeader[]): boolean {
  if (new Set(headers.flatMap(({ slots }) => slots?.storeId ?? [])).size > 1)
    throw new KvStoreError(
      "refused",
      "The shards belong to different stores, so no backup was made. See: kvstore status",
    );
  return coverAllSlots(
    headers.map(({ slots }) => slots?.claims.map(({ first, last }) => [first, last] as const) ?? []),
  );
}

async function* savedIn(path: string, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const file = await open(path, "w", 0o600);
  try {
    for await (const chunk of chunks) {
      await file.writeFile(chunk);
      yield chunk;
    }
  } finally {
    await file.close();
  }
}
