/**
 * Carries published messages to the other members: those of PUBLISH to all, those of SPUBLISH to the members of this
 * shard. As in Redis Cluster, a member that can't be reached misses them.
 */

import { allocate } from "../../buffers.ts";
import type { Shards } from "../../shards/types.ts";
import { ByteReader, sizedLength, writeSized } from "../../store/encoding/bytes.ts";
import type { Backend } from "../backend.ts";
import { groupOf } from "./layout.ts";

const TOPICS = { channel: "publish", shard: "spublish" } as const;
type Kind = keyof typeof TOPICS;

export function forward(
  shards: Shards,
  { log }: Pick<Backend, "log">,
  kind: Kind,
  name: Buffer,
  message: Buffer,
): void {
  const body = allocate(sizedLength(name) + sizedLength(message));
  writeSized(body, message, writeSized(body, name, 0));
  if (kind === "channel") {
    shards.bus.broadcast(TOPICS.channel, body);
    return;
  }
  const myself = log.status().id;
  for (const { id } of groupOf(shards, shards.topology.shard)?.members ?? [])
    if (id !== myself) shards.bus.send(id, TOPICS.shard, body);
}

interface Subscribers {
  publish(kind: Kind, name: Buffer, message: Buffer): void;
}

/** Hands the messages of other members to the subscribers here. */
export function receiveMessages({ bus }: Shards, channels: Subscribers): void {
  for (const kind of ["channel", "shard"] as const)
    bus.onMessage(TOPICS[kind], (_, body) => {
      // A copy, since a subscriber's socket may keep the message for longer than the bus does.
      const reader = new ByteReader(Buffer.from(body), 0);
      channels.publish(kind, reader.sized(), reader.sized());
    });
}
