/**
 * Framed messages, requests and streams between the peers of a cluster, over TCP or mutual TLS.
 *
 * ```ts
 * const address = { host: "0.0.0.0", port: 7000 };
 * const handlers = { message: (from, bytes) => show(from, bytes) };
 * const endpoint = createEndpoint({ protocol: "chat/1", cluster: "blue", id: "pod-0", ...address, handlers });
 * await endpoint.start();
 * endpoint.setPeers([{ id: "pod-1", host: "pod-1.chat", port: 7000 }]);
 * endpoint.send("pod-1", Buffer.from("hello"));
 * ```
 */

export { createEndpoint, type RequestOptions, type WireEndpoint } from "./endpoint.ts";
export { WireError, type WireErrorCode } from "./errors.ts";
export type {
  WireBusy,
  WireConnectModule,
  WireHandlers,
  WireIdentity,
  WireLimits,
  WireOptions,
  WirePeer,
  WireProof,
  WireTls,
} from "./options.ts";
// Authentication by shared secret: `sealAs` computes a MAC, and `isSeal` verifies one.
export { isSeal, parseSecrets, readSecrets, sealAs } from "./proof.ts";
// Batching until the end of the event loop's current iteration.
export { sendAtEndOfTurn, workAtEndOfTurn } from "./turn.ts";
