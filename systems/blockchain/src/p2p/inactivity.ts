/** Decides whether to ping or disconnect a peer that has sent nothing for a while. */
import type { NetworkTiming } from "./options.ts";
import type { Peer } from "./peer.ts";

type PeerActivity = Pick<Peer, "isReady" | "ping" | "lastPingMs" | "connectedMs" | "bytesReceived" | "bytesSent">;

/** Returns `ping` to ask for an answer, or else why to disconnect the peer, in Bitcoin Core's words. */
export function inactivityAction(
  peer: PeerActivity,
  now: number,
  { pingEveryMs, pingAnswerMs, handshakeMs }: NetworkTiming,
): "ping" | { readonly reason: string } | undefined {
  if (!peer.isReady)
    return now - peer.connectedMs > handshakeMs ? { reason: withoutHandshake(peer, handshakeMs) } : undefined;
  if (peer.ping === undefined) return now - peer.lastPingMs > pingEveryMs ? "ping" : undefined;
  const silentMs = now - peer.ping.sinceMs;
  return silentMs > pingAnswerMs ? { reason: `ping timeout: ${(silentMs / 1000).toFixed(6)}s` } : undefined;
}

function withoutHandshake({ bytesReceived, bytesSent }: PeerActivity, handshakeMs: number): string {
  const [received, sent] = [Number(bytesReceived > 0), Number(bytesSent > 0)];
  if (received === 1 && sent === 1) return "version handshake timeout";
  return `socket no message in first ${handshakeMs / 1000} seconds, ${received} ${sent}`;
}
