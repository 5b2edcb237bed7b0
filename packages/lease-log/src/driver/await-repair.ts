/** Stands in for a log that can't be opened: tells the others that this member is damaged, until it may be repaired. */
import { once } from "node:events";
import { createEndpoint, type WireEndpoint } from "@coracle/wire";
import { answerWhileHalted, grantsRepair } from "../core/halted.ts";
import type { Meta } from "../core/types.ts";
import type { MemberOptions } from "../guard-types.ts";
import { decodeMessage } from "./codec.ts";
import { DEFAULT_CLUSTER } from "./settings.ts";
import { PROTOCOL, sendMessage } from "./transport.ts";

/** Resolves, with the port closed again, once a primary grants the repair. Rejects with the signal's reason. */
export async function awaitRepair(options: MemberOptions, meta: Meta | undefined, signal: AbortSignal): Promise<void> {
  const { id, peers, host, port, cluster = DEFAULT_CLUSTER, tls, proof } = options;
  const member = { meta, repairId: Math.random() };
  const events = new EventTarget();
  const ended = once(events, "granted", { signal }).catch(() => {});
  const message = (from: string, payload: Buffer): void => {
    const received = decodeMessage(payload).message;
    const answer = answerWhileHalted(member, received);
    if (answer) sendMessage(endpoint, from, answer);
    if (grantsRepair(member, received)) events.dispatchEvent(new Event("granted"));
  };
  const address = { protocol: PROTOCOL, cluster, id, host, port };
  const endpoint: WireEndpoint = createEndpoint({ ...address, tls, proof, handlers: { message } });
  await endpoint.start();
  const connect = () => endpoint.setPeers(peers.peers());
  connect();
  const unsubscribe = peers.subscribe(connect);
  await ended;
  unsubscribe();
  await endpoint.stop();
  signal.throwIfAborted();
}
