/** How each store is written, read and asked. */
import { createReadStream, readdirSync } from "node:fs";
import { join } from "node:path";
import type { BackupSystem } from "@coracle/backup/archive";
import { resources } from "@coracle/kube";
import type { ShardsReport } from "@coracle/kube/shards";
import { backupSystem } from "../../../systems/kvstore/dist/archive/system.js";
import { keysIn } from "../../../systems/kvstore/dist/backup/snapshot-keys.js";
import { Client, callOnce, chunksFrom } from "../../../systems/kvstore/dist/client/client.js";
import { slotOf } from "../../../systems/kvstore/dist/shards/slot.js";
import { valueIn } from "../../../systems/kvstore/dist/store/encoding/value.js";
import { createBackupSystem, STORE_FILE } from "../../../systems/whitewater/dist/archive/system.js";
import { contentOf } from "../../../systems/whitewater/dist/cli/backup-file.js";
import type { VersionRow } from "../../../systems/whitewater/dist/store/records.js";
import { postJson, requestJson } from "../http.ts";
import type { Content, Value } from "./ledger.ts";
import type { Member, Site } from "./site.ts";

export interface Store {
  readonly name: "kvstore" | "whitewater";
  readonly namespace: string;
  /** The sizes that it is scaled to, while it has no shards. */
  readonly memberCounts: readonly number[];
  readonly backupSystem: BackupSystem;
  /** For how long `readCopy` may lack a write that was acknowledged. */
  readonly maxLagMs: number;
  /** Whether clients send their requests there, if it is ready. */
  servesClients(member: Member): boolean;
  isLeader(member: Member): Promise<boolean>;
  /** Resolves once it is acknowledged. */
  write(member: Member, key: string, value: Value): Promise<void>;
  /** What a client reads there. */
  read(member: Member): Promise<Content>;
  /** What the member itself holds. */
  readCopy(member: Member): Promise<Content>;
  readBackup(folder: string): Promise<Content>;
  /** Rejects with what is missing, if all members are ready but the store is not whole yet. */
  requireWhole(site: Site): Promise<void>;
}

export const KEY_PREFIX = "key-";
const REQUEST_MS = 10_000;

const redisAt = ({ address }: Member) => ({ host: address, port: 5555, timeoutMs: REQUEST_MS });
const isPrimary = ({ role }: Member): boolean => role === "master";

async function readSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<Content> {
  const content = new Map<string, string>();
  for await (const part of keysIn(chunks))
    for (const { key, stored } of "rows" in part ? part.rows : []) content.set(String(key), String(valueIn(stored)));
  return content;
}

async function requireInSync({ cluster: { kube, namespace }, members }: Site): Promise<void> {
  const { items } = await kube.list(resources.leases, { namespace });
  const inSync = items.flatMap(
    ({ metadata }): string[] => JSON.parse(metadata?.annotations?.["coracle.dev/in-sync"] ?? "{}").members ?? [],
  );
  const behind = members.find(({ name }) => !inSync.includes(name));
  if (behind) throw new RangeError(`${behind.name} is not in sync.`);
  const primaries = members.filter(isPrimary).length;
  if (primaries !== new Set(members.map(({ shard }) => shard)).size)
    throw new RangeError(`There are ${primaries} primaries.`);
}

async function requireBalanced({ members }: Site): Promise<void> {
  const coordinator = members.find((member) => isPrimary(member) && member.shard === 0);
  const report = await requestJson<ShardsReport>(`http://${coordinator?.address}:8080/shards`);
  if (report.layout === null || (report.isBalanced && report.problems.length === 0)) return;
  const slots = report.shards.map((each) => each.slots).join(" and ");
  throw new RangeError(`The shards have ${slots} slots, and have not settled. ${report.problems.join(" ")}`);
}

/** Which shard of kvstore has which key now. */
export async function readOwners({ members, shards }: Site): Promise<(key: string) => number> {
  if (shards < 2) return () => 0;
  type Range = [first: number, last: number, primary: [address: Buffer]];
  const ranges = (await callOnce(redisAt(members[0] as Member), "CLUSTER", "SLOTS")) as Range[];
  const shardAt = (address: Buffer) => members.find((member) => member.address === String(address))?.shard;
  const owners = ranges.map(([first, last, [address]]) => ({ first, last, shard: shardAt(address) }));
  return (key) => {
    const slot = slotOf(Buffer.from(key));
    return owners.find(({ first, last }) => first <= slot && slot <= last)?.shard ?? -1;
  };
}

const kvstore: Store = {
  name: "kvstore",
  namespace: "kvstore",
  memberCounts: [2, 3, 4],
  backupSystem,
  maxLagMs: 10_000,
  servesClients: isPrimary,
  isLeader: async (member) => isPrimary(member),
  async write(member, key, value) {
    await callOnce(redisAt(member), ...(value === undefined ? ["DEL", key] : ["SET", key, value]));
  },
  async read(member) {
    await using client = await Client.open(redisAt(member));
    const keys = ((await client.call("KEYS", "*")) as Buffer[]).map(String);
    const values = await client.callAll(keys.map((key) => ["GET", key]));
    return new Map(keys.map((key, at) => [key, String(values[at])]));
  },
  async readCopy(member) {
    await using client = await Client.open(redisAt(member));
    await client.call("SNAPSHOT");
    return await readSnapshot(chunksFrom(client));
  },
  readBackup: (folder) => readSnapshot(createReadStream(join(folder, readdirSync(folder)[0] ?? ""))),
  requireWhole: (site) => requireInSync(site).then(() => requireBalanced(site)),
};

const urlAt = ({ address }: Member, path: string): string => `http://${address}:8090/v1/${path}`;

/** A linearizable read, which each member answers from its own copy. */
async function readRange(member: Member): Promise<Content> {
  type Range = { kvs: { key: string; value: string }[] };
  const { kvs } = await requestJson<Range>(urlAt(member, `kv/${KEY_PREFIX}?prefix&limit=0`));
  return new Map(kvs.map(({ key, value }) => [key, value]));
}

export async function compactHistory(member: Member): Promise<void> {
  const { revision } = await requestJson<{ revision: number }>(urlAt(member, `kv/${KEY_PREFIX}?prefix&count`));
  await postJson(`http://${member.address}:2379/v3/kv/compaction`, { revision: String(revision) });
}

const raftOf = async (member: Member) =>
  (await requestJson<{ raft?: { role: string; members: unknown[] } }>(urlAt(member, "status"))).raft;

const whitewater: Store = {
  name: "whitewater",
  namespace: "default",
  memberCounts: [3, 4, 5],
  backupSystem: createBackupSystem({}),
  maxLagMs: 0,
  servesClients: () => true,
  isLeader: async (member) => (await raftOf(member))?.role === "leader",
  async write(member, key, value) {
    const method = value === undefined ? "DELETE" : "PUT";
    await requestJson(urlAt(member, `kv/${key}`), { method, timeout: REQUEST_MS }, value);
  },
  read: readRange,
  readCopy: readRange,
  async readBackup(folder) {
    const content = new Map<string, string>();
    for await (const { versions = [] } of contentOf(join(folder, STORE_FILE)))
      for (const { key, version, value } of versions as readonly VersionRow[])
        if (version > 0) content.set(key, String(Buffer.from(value)));
        else content.delete(key);
    return content;
  },
  async requireWhole({ members }) {
    const known = (await raftOf(members[0] as Member))?.members.length;
    if (known !== members.length) throw new RangeError(`Raft has ${known} members, not ${members.length}.`);
  },
};

export const STORES = [kvstore, whitewater];

export function storeNamed(system: string): Store {
  const store = STORES.find(({ name }) => name === system);
  if (!store) throw new RangeError(`Only ${STORES.map(({ name }) => name).join(" and ")} have steps.`);
  return store;
}
