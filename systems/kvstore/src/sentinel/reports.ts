/**
 * Formats the primary, replicas and sentinels as Redis Sentinel's replies do (sentinel.c of Redis 7.4). Pure.
 *
 * The first five fields of an instance are in Sentinel's order, because Predis reads them by position. Fields about
 * what only a Sentinel has, such as its pings and votes, are left out.
 */
import { createHash } from "node:crypto";
import { ReplyMap } from "../reply.ts";
import type { Address } from "./group.ts";
import { DOWN_AFTER_MS, type GroupView, type Primary, type SentinelEvent } from "./view.ts";

/** A view as one client gets it. */
export interface ClientView {
  readonly masterName: string;
  readonly view: GroupView;
  readonly replicasAnswerReads: boolean;
  addressOf(id: string, port: "client" | "sentinel"): Address | undefined;
}

export interface Master extends Primary, Address {
  readonly isDown: boolean;
}

type Fields = Readonly<Record<string, string | number>>;

/** Forty hexadecimal digits, which stay the same for a member, as a Sentinel's id does. */
export const sentinelIdOf = (id: string): string => createHash("sha1").update(id).digest("hex");

function instance(name: string, { host, port }: Address, runid: string, flags: string, more: Fields = {}): ReplyMap {
  const fields = { name, ip: host, port, runid, flags, "down-after-milliseconds": DOWN_AFTER_MS, ...more };
  return new ReplyMap(Object.entries(fields).map(([field, value]) => [field, String(value)]));
}

export function masterReport(clientView: ClientView, master: Master): ReplyMap {
  const flags = master.isDown ? "s_down,master" : master.isLeading ? "master" : "master,failover_in_progress";
  return instance(clientView.masterName, master, "", flags, {
    "role-reported": "master",
    "config-epoch": master.epoch,
    "num-slaves": replicasOf(clientView).length,
    "num-other-sentinels": sentinelsOf(clientView).length,
    // One in-sync member is enough to take the Lease.
    quorum: 1,
  });
}

function membersOf({ view, addressOf }: ClientView, port: "client" | "sentinel", except: string | undefined) {
  return [...view.members].flatMap(([id, isReady]) => {
    const address = id === except ? undefined : addressOf(id, port);
    return address ? [{ id, isReady, ...address }] : [];
  });
}

export const replicasOf = (clientView: ClientView) =>
  clientView.replicasAnswerReads ? membersOf(clientView, "client", clientView.view.primary?.id) : [];

export const sentinelsOf = (clientView: ClientView) => membersOf(clientView, "sentinel", clientView.view.self);

export const replicaReports = (clientView: ClientView, master: Master | undefined): ReplyMap[] =>
  replicasOf(clientView).map((replica) =>
    instance(`${replica.host}:${replica.port}`, replica, "", replica.isReady ? "slave" : "s_down,slave", {
      "role-reported": "slave",
      "master-link-status": replica.isReady && master?.isDown === false ? "ok" : "err",
      "master-host": master?.host ?? "?",
      "master-port": master?.port ?? 0,
    }),
  );

export const sentinelReports = (clientView: ClientView): ReplyMap[] =>
  sentinelsOf(clientView).map(({ id, isReady, ...address }) =>
    instance(sentinelIdOf(id), address, sentinelIdOf(id), isReady ? "sentinel" : "s_down,sentinel"),
  );

/** The message of an event. Undefined if an address is unknown. */
export function eventText({ masterName, view, addressOf }: ClientView, event: SentinelEvent): string | undefined {
  const primary = view.primary && addressOf(view.primary.id, "client");
  if (!primary) return undefined;
  const words = ({ host, port }: Address): string => `${host} ${port}`;
  if (event.channel === "+switch-master")
    return `${masterName} ${words(addressOf(event.from, "client") ?? primary)} ${words(primary)}`;
  const address = addressOf(event.id, event.kind === "slave" ? "client" : "sentinel");
  if (!address) return undefined;
  const name = event.kind === "slave" ? `${address.host}:${address.port}` : sentinelIdOf(event.id);
  return `${event.kind} ${name} ${words(address)} @ ${masterName} ${words(primary)}`;
}
