/** Checks that each member has room for the new keys beside the present ones, before any is sent. */
import { formatBytes } from "@coracle/base";
import type { Client, Target } from "../client/client.ts";
import { type MemberStatus, readStatus } from "../client/status.ts";
import { jsonIn } from "../find-shards.ts";
import { shortfallOf } from "../store/writer/disk-guard.ts";
import type { Risk } from "./restore-report.ts";

export interface RoomFindings {
  readonly risks: readonly Risk[];
  readonly notes: readonly string[];
  /** What the present keys take on the primary; 0 if it does not tell. */
  readonly presentBytes: number;
  /** The replicas that have answered. */
  readonly replicas: readonly Target[];
}

const ASK_TIMEOUT_MS = 10_000;

/** `client` is connected to the primary. */
export async function checkRoom(client: Client, target: Target, neededBytes: number): Promise<RoomFindings> {
  const primary = jsonIn<MemberStatus>(await client.call("STATUS"));
  const asked = (primary.replicaAddresses ?? []).map(({ id, host, port }) => {
    const replica = { ...target, host: target.tunnel ? id : host, port, isAnnounced: true };
    return readStatus({ ...replica, timeoutMs: ASK_TIMEOUT_MS }).then(
      (status) => (status.id === id ? [{ replica, status }] : []),
      () => [],
    );
  });
  const answers = (await Promise.all(asked)).flat();
  const members = [primary, ...answers.map(({ status }) => status)];
  const unknown = [primary, ...primary.replicas].filter(
    ({ id }) => !members.some((member) => member.id === id && member.room),
  );
  const whyUnknown = (id: string): string => {
    if (!primary.room || members.some((member) => member.id === id)) return "not all members are upgraded";
    const address = primary.replicaAddresses?.find((replica) => replica.id === id);
    return `it does not answer this command${address ? ` at ${address.host}:${address.port}` : ""}`;
  };
  return {
    risks: roomRisks(members, neededBytes).map((text) => ({ harm: "--allow-low-space", text })),
    notes: unknown.map(({ id }) => `The free space of ${id} was not checked: ${whyUnknown(id)}.`),
    presentBytes: primary.room?.liveBytes ?? 0,
    replicas: answers.map(({ replica }) => replica),
  };
}

function roomRisks(members: readonly MemberStatus[], neededBytes: number): string[] {
  const short = members.flatMap(({ id, room }) => (room && shortfallOf(room, neededBytes) > 0 ? [{ id, room }] : []));
  if (short.length === 0) return [];
  const rooms = short.map(({ id, room }) => `${id} has room for ${formatBytes(Math.max(0, room.availableBytes))}`);
  const volumeBytes = Math.max(...short.map(({ room }) => room.volumeBytes + shortfallOf(room, neededBytes)));
  return [
    `The new keys need about ${formatBytes(neededBytes)} beside the present ones, but ${rooms.join(", ")}. ` +
      `Enlarge ${short.length > 1 ? "their volumes" : "its volume"} to at least ${formatBytes(volumeBytes)}.`,
  ];
}
