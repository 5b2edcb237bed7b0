/**
 * INFO's section about replication. Where Redis reports byte offsets of its replication stream, these are indexes of
 * the log.
 */
import type { LogStatus } from "@coracle/lease-log";
import { writesBlocked } from "../backend.ts";
import type { ServerContext } from "../session/context.ts";
import type { Fields } from "./fields.ts";

type AddressOf = (id: string) => string | undefined;

export function replication({ backend }: ServerContext, addressOf: AddressOf): Fields {
  const status = backend.log.status();
  const common = {
    role: status.role === "primary" ? "master" : "slave",
    kvstore_id: status.id,
    kvstore_primary: status.primary ?? "",
    kvstore_epoch: status.epoch,
    kvstore_mode: status.mode,
    kvstore_in_sync: status.inSync.join(","),
    kvstore_commit_index: status.commitIndex,
    kvstore_applied_index: status.applied.index,
    kvstore_blocked: writesBlocked(backend) ?? "",
  };
  return status.role === "primary"
    ? { ...common, ...asMaster(status, addressOf) }
    : { ...common, ...asSlave(status, addressOf, backend.store.isRestoring) };
}

function asMaster(status: LogStatus, addressOf: AddressOf): Fields {
  const replicas = status.replicas.map((replica, index) => {
    const { host, port } = splitAddress(addressOf(replica.id) ?? replica.id);
    const state = replica.state === "streaming" ? "online" : replica.state === "snapshot" ? "send_bulk" : "wait_bgsave";
    const lag = Math.ceil(replica.lagMs / 1000);
    return [
      `slave${index}`,
      `ip=${host},port=${port},state=${state},offset=${replica.durableIndex},lag=${lag}`,
    ] as const;
  });
  const online = status.replicas.filter(({ state }) => state === "streaming").length;
  return { connected_slaves: online, ...Object.fromEntries(replicas), master_repl_offset: status.last.index };
}

function asSlave(status: LogStatus, addressOf: AddressOf, isCopying: boolean): Fields {
  const address = status.primary === undefined ? undefined : addressOf(status.primary);
  const { host, port } = splitAddress(address ?? "");
  return {
    master_host: host,
    master_port: port,
    master_link_status: Number.isFinite(status.staleMs) && address !== undefined ? "up" : "down",
    master_last_io_seconds_ago: Number.isFinite(status.staleMs) ? Math.floor(status.staleMs / 1000) : -1,
    master_sync_in_progress: isCopying ? 1 : 0,
    slave_repl_offset: status.applied.index,
    slave_read_only: 1,
    connected_slaves: 0,
    master_repl_offset: status.last.index,
  };
}

export function splitAddress(address: string): { host: string; port: number } {
  const at = address.lastIndexOf(":");
  return at < 0 ? { host: address, port: 0 } : { host: address.slice(0, at), port: Number(address.slice(at + 1)) };
}
