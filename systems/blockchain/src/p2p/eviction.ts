/**
 * Decides which peer is disconnected when all inbound slots are taken. Without this, an attacker who fills the slots
 * once could keep everyone else out for ever.
 *
 * As in Bitcoin Core, some peers are protected for what an attacker can't get cheaply: fast answers to pings, new
 * blocks and transactions delivered, long connections. Among the rest, discouraged peers go first. Then it is the
 * newest connection of the host with the most connections, so a host that connects a hundred times displaces its own
 * connections.
 */
export interface EvictionCandidate {
  readonly host: string;
  readonly isReady: boolean;
  readonly connectedMs: number;
  readonly minPingMs: number | undefined;
  /** Such a peer is never evicted. */
  readonly isTrusted?: boolean;
  /** When the peer last delivered a new block; 0 if never. */
  readonly lastBlockMs: number;
  /** When the peer last delivered a new transaction; 0 if never. */
  readonly lastTransactionMs: number;
}

/** Undefined if no peer may be disconnected. Then the new connection must be refused. */
export function selectInboundToEvict<P extends EvictionCandidate>(
  all: readonly P[],
  isDiscouraged: (host: string) => boolean = () => false,
): P | undefined {
  const inbound = all.filter(({ isTrusted }) => !isTrusted);
  // Peers that have not completed the handshake go first, beginning with the one that has taken longest.
  const handshaking = inbound.filter(({ isReady }) => !isReady).sort((a, b) => a.connectedMs - b.connectedMs);
  if (handshaking[0] !== undefined) return handshaking[0];
  // How many peers each criterion protects. Twice as many are protected for their ping times.
  const quota = Math.min(4, Math.floor(inbound.length / 5));
  const protectedAsUseful = new Set<P>([
    ...lowestBy(inbound, 2 * quota, ({ minPingMs }) => minPingMs ?? Number.MAX_SAFE_INTEGER),
    ...lowestBy(inbound.filter(hasSentTransaction), quota, ({ lastTransactionMs }) => -lastTransactionMs),
    ...lowestBy(inbound.filter(hasSentBlock), quota, ({ lastBlockMs }) => -lastBlockMs),
  ]);
  const others = inbound.filter((peer) => !protectedAsUseful.has(peer));
  const protectedAsOldest = new Set(lowestBy(others, Math.floor(others.length / 2), ({ connectedMs }) => connectedMs));
  const evictable = others.filter((peer) => !protectedAsOldest.has(peer));
  const discouraged = evictable.filter(({ host }) => isDiscouraged(host));
  const peersFromHost = (host: string): number => inbound.filter((peer) => peer.host === host).length;
  return (discouraged.length > 0 ? discouraged : evictable).sort(
    (a, b) => peersFromHost(b.host) - peersFromHost(a.host) || b.connectedMs - a.connectedMs,
  )[0];
}

const hasSentBlock = ({ lastBlockMs }: EvictionCandidate): boolean => lastBlockMs > 0;
const hasSentTransaction = ({ lastTransactionMs }: EvictionCandidate): boolean => lastTransactionMs > 0;

/** How long a new peer has to prove useful. */
const MIN_CONNECT_TIME_MS = 30_000;

/**
 * Which outbound peer to disconnect when there is one too many: the one whose last new block is longest ago, or the
 * newest of several that delivered none. Undefined while that peer still has time to prove useful.
 */
export function selectOutboundToEvict<P extends Pick<EvictionCandidate, "connectedMs" | "lastBlockMs">>(
  outbound: readonly P[],
  nowMs: number,
): P | undefined {
  const [worst] = [...outbound].sort((a, b) => a.lastBlockMs - b.lastBlockMs || b.connectedMs - a.connectedMs);
  return worst && nowMs - worst.connectedMs > MIN_CONNECT_TIME_MS ? worst : undefined;
}

const lowestBy = <P>(peers: readonly P[], count: number, scoreOf: (peer: P) => number): P[] =>
  [...peers].sort((a, b) => scoreOf(a) - scoreOf(b)).slice(0, count);
