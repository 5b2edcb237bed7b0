/**
 * INFO: the sections and fields that Redis' clients, exporters and dashboards read, with kvstore's values. Fields about
 * things that kvstore does not have, such as Redis' allocator, are absent.
 */

import { totalmem } from "node:os";
import { residentBytes } from "@coracle/base";
import { usedBytes } from "../memory.ts";
import { commandStats, errorStats, latencyStats } from "./info/activity.ts";
import { cachedSection } from "./info/cache.ts";
import { type Fields, humanBytes } from "./info/fields.ts";
import { keyspace } from "./info/keyspace.ts";
import { replication } from "./info/replication.ts";
import { isSubscribed } from "./session/channels.ts";
import type { ServerContext } from "./session/context.ts";
import type { Session } from "./session/session.ts";
import { VERSION } from "./version.ts";

const SECTIONS: Readonly<Record<string, (server: ServerContext, session: Session) => Fields>> = {
  server: ({ runId, port, startedAt, router }) => ({
    redis_version: VERSION.redis,
    kvstore_version: VERSION.kvstore,
    redis_mode: router?.isOn ? "cluster" : "standalone",
    os: `${process.platform} ${process.arch}`,
    arch_bits: 64,
    process_id: process.pid,
    run_id: runId,
    tcp_port: port,
    server_time_usec: Date.now() * 1000,
    uptime_in_seconds: Math.floor((Date.now() - startedAt) / 1000),
    uptime_in_days: Math.floor((Date.now() - startedAt) / 86_400_000),
  }),
  clients,
  memory,
  persistence,
  stats,
  replication: (server, session) => replication(server, (id) => session.addressOf(id)),
  cpu,
  modules: () => ({}),
  commandstats: commandStats,
  errorstats: errorStats,
  latencystats: latencyStats,
  cluster: ({ router }) => ({ cluster_enabled: router?.isOn ? 1 : 0 }),
  keyspace,
};

/** Each call of `totalmem` reads a file. */
const SYSTEM_BYTES = totalmem();

const NON_DEFAULT_SECTIONS = new Set(["modules", "commandstats", "latencystats"]);
const EVERYTHING = ["all", "everything"];

/** The text of the named sections, or of `default` if none is named. `all` and `everything` are names too. */
export function infoText(session: Session, names: readonly string[]): string {
  const isDefault = names.length === 0 || names.includes("default");
  const isAll = names.some((name) => EVERYTHING.includes(name));
  const included = Object.keys(SECTIONS).filter(
    (name) => isAll || (isDefault && !NON_DEFAULT_SECTIONS.has(name)) || names.includes(name),
  );
  const { server } = session;
  const render = (name: string): string => section(name, SECTIONS[name]?.(server, session) ?? {});
  return included
    .map((name) => (names.includes(name) ? render(name) : cachedSection(server, name, () => render(name))))
    .join("\r\n");
}

function section(name: string, fields: Fields): string {
  const lines = Object.entries(fields).map(([key, value]) => `${key}:${value}\r\n`);
  const title = name === "cpu" ? "CPU" : `${name[0]?.toUpperCase()}${name.slice(1)}`;
  return `# ${title}\r\n${lines.join("")}`;
}

function clients({ sessions, maxClients, waiters, watchers, pause, tracking, connectionOf }: ServerContext): Fields {
  let [input, output, subscribed, watching] = [0, 0, 0, 0];
  for (const session of sessions()) {
    const { pendingBytes = 0, unsentBytes = 0 } = connectionOf(session) ?? {};
    input = Math.max(input, pendingBytes);
    output = Math.max(output, unsentBytes);
    if (isSubscribed(session)) subscribed++;
    if (session.transaction.watchedCount > 0) watching++;
  }
  return {
    connected_clients: sessions().length,
    maxclients: maxClients,
    client_recent_max_input_buffer: input,
    client_recent_max_output_buffer: output,
    blocked_clients: waiters.count + pause.count,
    tracking_clients: tracking.clients,
    pubsub_clients: subscribed,
    watching_clients: watching,
    total_watched_keys: watchers.keyCount,
    total_blocking_keys: waiters.keyCount,
    total_blocking_keys_on_nokey: waiters.removalKeyCount,
  };
}

function memory({
  counterRates,
  sessions,
  connectionOf,
  scripts,
  libraries,
  backend,
  eviction,
}: ServerContext): Fields {
  const [used, peak, rss] = [usedBytes(), counterRates.peakBytes, residentBytes()];
  const { evictor, settings } = eviction;
  let clientBytes = 0;
  for (const session of sessions()) {
    const { pendingBytes = 0, unsentBytes = 0 } = connectionOf(session) ?? {};
    clientBytes += pendingBytes + unsentBytes;
  }
  const { libraryCount, functionCount } = libraries.at(backend.store.reader().parts);
  return {
    used_memory: used,
    used_memory_human: humanBytes(used),
    used_memory_rss: rss,
    used_memory_rss_human: humanBytes(rss),
    used_memory_peak: peak,
    used_memory_peak_human: humanBytes(peak),
    used_memory_peak_perc: `${((100 * used) / peak).toFixed(2)}%`,
    total_system_memory: SYSTEM_BYTES,
    total_system_memory_human: humanBytes(SYSTEM_BYTES),
    number_of_cached_scripts: scripts.count,
    number_of_functions: functionCount,
    number_of_libraries: libraryCount,
    ...(evictor && { used_memory_dataset: evictor.usedBytes, dataset_counting: Number(evictor.isCounting) }),
    maxmemory: settings.maxmemory,
    maxmemory_human: humanBytes(settings.maxmemory),
    maxmemory_policy: settings.maxmemoryPolicy,
    mem_fragmentation_ratio: (rss / used).toFixed(2),
    mem_fragmentation_bytes: rss - used,
    mem_clients_normal: clientBytes,
    lazyfree_pending_objects: 0,
  };
}

/**
 * Everything acknowledged is in the log on disk, which corresponds to Redis' append-only file. The data file follows
 * later and corresponds to Redis' dumps.
 */
function persistence(server: ServerContext): Fields {
  const { backend } = server;
  const { store, disk, log } = backend;
  return {
    loading: store.isRestoring || store.isImporting ? 1 : 0,
    // ioredis waits this long before it asks again.
    ...(store.isImporting && { loading_eta_seconds: 1 }),
    importing: store.isImporting ? 1 : 0,
    rdb_changes_since_last_save: 0,
    rdb_bgsave_in_progress: 0,
    rdb_last_save_time: lastSaveSeconds(server),
    rdb_last_bgsave_status: store.problem ? "err" : "ok",
    aof_enabled: 1,
    aof_rewrite_in_progress: 0,
    aof_last_write_status: log.refusal()?.code === "disk-full" ? "err" : "ok",
    disk_free_bytes: Number.isFinite(disk.freeBytes) ? disk.freeBytes : -1,
  };
}

/** The time of the newest change, which is already on disk. */
export const lastSaveSeconds = ({ backend, startedAt }: ServerContext): number =>
  Math.floor(Math.max(startedAt, backend.store.timeMs) / 1000);

function stats({ counterRates, lookups, channels, tracking, commandStats, users }: ServerContext): Fields {
  const { total, perSecond } = counterRates;
  return {
    total_connections_received: total.connections,
    total_commands_processed: total.commands,
    instantaneous_ops_per_sec: Math.round(perSecond.commands),
    total_net_input_bytes: total.bytesIn,
    total_net_output_bytes: total.bytesOut,
    instantaneous_input_kbps: (perSecond.bytesIn / 1024).toFixed(2),
    instantaneous_output_kbps: (perSecond.bytesOut / 1024).toFixed(2),
    rejected_connections: total.rejectedConnections,
    expired_subkeys: total.expiredFields,
    expired_keys: total.expiredKeys,
    evicted_keys: total.evictedKeys,
    keyspace_hits: lookups.hits,
    keyspace_misses: lookups.misses,
    pubsub_channels: channels.count("channel"),
    pubsub_patterns: channels.count("pattern"),
    pubsubshard_channels: channels.count("shard"),
    tracking_total_keys: tracking.keys,
    tracking_total_items: tracking.items,
    tracking_total_prefixes: tracking.prefixes,
    total_error_replies: commandStats.errorCount,
    client_output_buffer_limit_disconnections: total.slowReaders,
    ...users.aclLog.counts,
  };
}

function cpu(): Fields {
  const { user, system } = process.cpuUsage();
  const seconds = (micros: number): string => (micros / 1_000_000).toFixed(6);
  return {
    used_cpu_sys: seconds(system),
    used_cpu_user: seconds(user),
    used_cpu_sys_children: seconds(0),
    used_cpu_user_children: seconds(0),
  };
}
