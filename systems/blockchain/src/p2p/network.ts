/**
 * Accepts and dials peers, and passes their messages to handlers/. A connection is not read while one of its messages
 * is handled, so TCP's back-pressure slows a fast sender and memory stays limited. One timer checks all timeouts.
 */
import type { ChainEntry } from "../chain/types.ts";
import { BanList } from "./bans.ts";
import { Connections } from "./connections.ts";
import { P2pError } from "./errors.ts";
import { fixedState } from "./fixed-state.ts";
import { onStoredBlockInvalid } from "./handlers/blocks.ts";
import { handleMessage } from "./handlers/handlers.ts";
import { announceMempool, sendFeeFilter, sendPing, sendVersion } from "./handlers/handshake.ts";
import { announceTip } from "./handlers/headers.ts";
import { announceAdditions, queueTransaction } from "./handlers/inventory.ts";
import { inactivityAction } from "./inactivity.ts";
import { findInboundSlot } from "./inbound-slots.ts";
import { Misbehaviour } from "./misbehaviour.ts";
import { Dialer, type Target } from "./net/dialer.ts";
import { KnownPeers } from "./net/known-peers.ts";
import type { Listener, Transport } from "./net/transport.ts";
import type { NetState } from "./net-state.ts";
import type { NetworkOptions, NetworkTiming, ResolvedNetworkOptions } from "./options.ts";
import { NETWORK_DEFAULTS, NETWORK_TIMING } from "./options.ts";
import type { Peer } from "./peer.ts";
import { servicesOf } from "./pruned.ts";
import { flushOutbox } from "./relay/flush.ts";
import { SyncProgress, type SyncView } from "./sync/progress.ts";
import { evictExtraOutbound, fetchFrom, handleStalledPeers, heightsInFlight, sendDueRequests } from "./sync-driver.ts";
import type { ConnectionKind, Network, NetworkTotals, PeerInfo } from "./types.ts";
import type { Protocol } from "./wire/channel.ts";

/** A longer gap between two ticks means that this process was suspended, which is no fault of its peers. */
const MAX_TICK_GAP_MS = 5000;

/** Starts to listen and to dial. Rejects with P2pError `connection` if it can't listen. */
export async function openNetwork(options: NetworkOptions): Promise<PeerNetwork> {
  const network = new PeerNetwork(options);
  await network.start();
  return network;
}

export class PeerNetwork implements Network {
  readonly #options: ResolvedNetworkOptions;
  readonly #timing: NetworkTiming;
  readonly #bestProtocol: Protocol;
  readonly #connections: Connections;
  readonly #knownPeers = new KnownPeers();
  readonly #bans: BanList;
  readonly #misbehaviour: Misbehaviour;
  readonly #dialer: Dialer;
  readonly #state: NetState;
  readonly #progress: SyncProgress;
  readonly #unsubscribe: (() => void)[] = [];
  #listener: Listener | undefined;
  #timer: NodeJS.Timeout | undefined;
  #immediate: NodeJS.Immediate | undefined;
  #lastTickMs: number;
  #isActive: boolean;
  #stopped: Promise<void> | undefined;
  #messagesRefused = 0;

  constructor(options: NetworkOptions) {
    const resolved = { ...NETWORK_DEFAULTS, ...options };
    this.#isActive = resolved.isActive;
    const { clock, logger } = resolved;
    this.#options = resolved;
    this.#timing = { ...NETWORK_TIMING, ...options.timing };
    this.#bestProtocol = resolved.encrypts ? "v2" : "v1";
    this.#lastTickMs = clock.now();
    this.#progress = new SyncProgress(this.#lastTickMs);
    this.#connections = new Connections({
      magic: options.chain.network.magic,
      clock,
      logger,
      maxQueueBytes: resolved.maxQueueBytes,
      permissions: resolved.permissions,
      onMessage: (peer, message) => handleMessage(this.#state, peer, message),
      onError: (peer, error) => this.#onPeerError(peer, error),
      onGone: (peer) => this.#onGone(peer),
    });
    this.#bans = new BanList(() => clock.wall(), options.bans, options.onBansChanged);
    this.#misbehaviour = new Misbehaviour({
      knownPeers: this.#knownPeers,
      clock,
      logger,
      discouragedMs: resolved.banMs,
      disconnect: (peer, reason) => this.#connections.disconnect(peer, reason),
    });
    this.#dialer = new Dialer({
      transports: options.transports,
      knownPeers: this.#knownPeers,
      clock,
      logger,
      maxOutbound: resolved.maxOutbound,
      dialsGossipedPeers: resolved.dialsGossipedPeers,
      outbound: () => this.#outbound().length,
      protocol: this.#bestProtocol,
      isConnected: (host, port) => this.#connections.isConnected(host, port),
      isBannedOrDiscouraged: (host, source) =>
        this.#bans.isBanned(host) || (source === "gossip" && this.#misbehaviour.isDiscouraged(host)),
      connected: (transport, ...how) => this.#openPeer(transport, ...how),
    });
    this.#state = this.#makeState();
  }

  async start(): Promise<void> {
    const { transports, host, port, listens, chain, mempool } = this.#options;
    if (listens) this.#listener = await transports.listen(host, port, (transport) => this.#accept(transport));
    this.#unsubscribe.push(
      chain.subscribe(({ kind, block }) => kind === "connected" && this.#state.latestBlock.set(block)),
      chain.onSettled((tip) => this.#onTip(tip)),
      chain.onRefused(({ key }, refusal) => onStoredBlockInvalid(this.#state, key, refusal)),
      announceAdditions(mempool, (txid) => this.announce(txid)),
    );
    this.#timer = setInterval(() => this.tick(), this.#timing.tickMs);
    this.tick();
  }

  get port(): number {
    return this.#listener?.port ?? this.#options.port;
  }

  get isActive(): boolean {
    return this.#isActive;
  }

  get takesTransactions(): boolean {
    return this.#options.takesTransactions;
  }

  get services(): bigint {
    return this.#state.services;
  }

  get isSyncing(): boolean {
    return this.#progress.isSyncing(this.#syncView(), this.#options.clock.now());
  }

  peers(): readonly PeerInfo[] {
    return this.#peers().map((peer) => peer.info(heightsInFlight(this.#state, peer)));
  }

  totals(): NetworkTotals {
    return {
      bytesSent: this.#connections.bytesSent,
      bytesReceived: this.#connections.bytesReceived,
      peersBanned: this.#misbehaviour.discouragements,
      messagesRefused: this.#messagesRefused,
    };
  }

  /** Replaces the addresses that come from service discovery. */
  setNamed(addresses: readonly Target[]): void {
    this.#knownPeers.setNamed(addresses);
  }

  addNode(...[host, port, { once = false, protocol } = {}]: Parameters<Network["addNode"]>): void {
    if (once) this.#dialer.dialOnce(host, port, protocol);
    else this.#knownPeers.add(host, port, "manual", { protocol });
  }

  openConnection(host: string, port: number, kind: ConnectionKind, protocol: Protocol): void {
    this.#dialer.dialFor(host, port, kind, protocol);
  }

  removeNode(host: string, port: number): boolean {
    return this.#knownPeers.isNamed(host, port) && this.#knownPeers.remove(host, port);
  }

  addedNodes(): readonly Target[] {
    return this.#knownPeers.entries().filter(({ source }) => source === "manual");
  }

  knownAddresses(): ReturnType<Network["knownAddresses"]> {
    return this.#knownPeers.known(this.#options.clock);
  }

  ping(): void {
    for (const peer of this.#peers()) if (peer.isReady && !peer.ping) sendPing(this.#state, peer);
  }

  addAddress(host: string, port: number, { wasReached }: { readonly wasReached: boolean }): boolean {
    return this.#knownPeers.addNew(host, port, wasReached ? this.#options.clock.now() : undefined);
  }

  sendTo(...message: Parameters<Network["sendTo"]>): boolean {
    return this.#connections.sendTo(...message);
  }

  fetchBlock(entry: ChainEntry, peer: number): string | undefined {
    return fetchFrom(this.#state, entry, peer);
  }

  disconnect(which: number | string): boolean {
    const matches = this.#peers().filter((peer) => peer.matches(which));
    for (const peer of matches) this.#connections.disconnect(peer, "as told");
    return matches.length > 0;
  }

  ban(address: string, durationMs = this.#options.banMs): void {
    this.#bans.add(address, durationMs);
    for (const peer of this.#peers())
      if (this.#bans.isBanned(peer.transport.host)) this.#connections.disconnect(peer, "banned");
  }

  isBanned(address: string): boolean {
    return this.#bans.isBanned(address);
  }

  unban(address: string): boolean {
    const isForgiven = this.#misbehaviour.forgive(address);
    return this.#bans.remove(address) || isForgiven;
  }

  isDiscouraged(address: string): boolean {
    return this.#misbehaviour.isDiscouraged(address);
  }

  bans(): ReturnType<Network["bans"]> {
    return this.#bans.list();
  }

  clearBans(): void {
    this.#misbehaviour.forgiveAll();
    this.#bans.clear();
  }

  setActive(active: boolean): void {
    if (this.#isActive === active) return;
    this.#isActive = active;
    this.#options.logger.info(active ? "network on" : "network off");
    if (active) return;
    void this.#dialer.abort();
    for (const peer of this.#peers()) this.#connections.disconnect(peer, "the network is switched off");
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  /** Checks the timeouts, and dials and sends what is due. */
  tick(): void {
    const { clock } = this.#options;
    const now = clock.now();
    if (now - this.#lastTickMs > MAX_TICK_GAP_MS && !clock.isSet) this.#resetTimeouts(now);
    this.#lastTickMs = now;
    this.#progress.update(this.#syncView(), now);
    if (this.#isActive) this.#dialer.tick();
    for (const peer of this.#peers()) this.#checkPeer(peer, now);
    handleStalledPeers(this.#state);
    evictExtraOutbound(this.#state, this.#outbound(), this.#options.maxOutbound);
    this.#sendDue();
  }

  async #stop(): Promise<void> {
    this.#isActive = false;
    clearInterval(this.#timer);
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    await this.#dialer.abort();
    await Promise.all([this.#connections.close("this node stops"), this.#listener?.close()]);
    clearImmediate(this.#immediate);
  }

  #makeState(): NetState {
    const network = this;
    return {
      ...fixedState(this.#options, this.#timing),
      peers: this.#connections.peers,
      knownPeers: this.#knownPeers,
      get services() {
        return servicesOf(network.#options);
      },
      get listenPort() {
        return network.port;
      },
      get isSyncing() {
        return network.isSyncing;
      },
      punish: (peer, reason) => this.#misbehaviour.punish(peer, reason),
      disconnect: (peer, reason) => this.#connections.disconnect(peer, reason),
      schedule: () => this.#scheduleSend(),
    };
  }

  #accept(transport: Transport): void {
    const { maxInbound, permissions, logger } = this.#options;
    const { host } = transport;
    const isBanned = this.#bans.isBanned(host) && !permissions(host, true).has("noban");
    if (isBanned) logger.debug("banned peer refused", { host });
    const inbound = this.#peers().filter(({ isInbound, isClosed }) => isInbound && !isClosed);
    const isDiscouraged = (other: string): boolean => this.isDiscouraged(other);
    const slot =
      isBanned || !this.#isActive ? undefined : findInboundSlot(host, inbound, { maxInbound, isDiscouraged });
    if (slot?.evicted) this.#connections.disconnect(slot.evicted, "it makes room for another");
    if (slot) this.#openPeer(transport);
    else transport.close();
  }

  #openPeer(
    transport: Transport,
    target?: Target,
    isManual = false,
    protocol = this.#bestProtocol,
    kind: ConnectionKind = "full",
  ): void {
    if (!this.#isActive) {
      transport.close();
      return;
    }
    const peer = this.#connections.open(transport, protocol, target, { isManual, kind });
    if (!transport.isInbound) sendVersion(this.#state, peer);
  }

  #onPeerError(peer: Peer, error: unknown): void {
    if (!(error instanceof P2pError) || (error.code !== "malformed" && error.code !== "misbehaving")) return;
    this.#messagesRefused++;
    if (error.code === "misbehaving") this.#misbehaviour.punish(peer, error.message);
    else this.#options.logger.debug("message passed over", { peer: peer.address, reason: error.message });
  }

  #onGone({ id, target, isManual, hasVerack, channel }: Peer): void {
    const { headerSync, downloads, requests, knownPeers, clock } = this.#state;
    headerSync.remove(id);
    downloads.remove(id);
    requests.remove(id);
    this.#options.mempool.forgetOrphansOf(id);
    // If the handshake did not succeed, the failure was already counted when the address was dialled.
    if (target && hasVerack) knownPeers.failed(target.host, target.port, clock.now());
    if (target && channel.seemsV1Only && this.#isActive) this.#dialer.retryWithV1(target, isManual);
    this.#scheduleSend();
  }

  #checkPeer(peer: Peer, now: number): void {
    const { chain } = this.#options;
    peer.forget((entry) => !chain.isActive(entry) && chain.entry(entry.hash) !== entry);
    announceMempool(this.#state, peer);
    sendFeeFilter(this.#state, peer);
    const next = inactivityAction(peer, now, this.#timing);
    if (next === "ping") sendPing(this.#state, peer);
    else if (next) this.#connections.disconnect(peer, next.reason);
  }

  #resetTimeouts(now: number): void {
    this.#state.headerSync.resetTimeouts(now);
    this.#state.downloads.resetTimeouts(now);
    for (const peer of this.#peers()) if (peer.ping) peer.ping = { ...peer.ping, sinceMs: now };
  }

  #scheduleSend(): void {
    if (this.#immediate !== undefined || this.#stopped) return;
    this.#immediate = setImmediate(() => {
      this.#immediate = undefined;
      this.#sendDue();
    });
  }

  #sendDue(): void {
    if (this.#stopped) return;
    sendDueRequests(this.#state);
    for (const peer of this.#peers()) flushOutbox(peer);
  }

  #onTip(tip: ChainEntry): void {
    this.#state.recentRejects.clear();
    this.#progress.update(this.#syncView(), this.#options.clock.now());
    const isSilent = this.isSyncing || tip.work < this.#options.minimumWork;
    if (!isSilent) for (const peer of this.#peers()) if (peer.isReady) announceTip(this.#state, peer, tip);
    this.#scheduleSend();
  }

  announce(txid: Buffer): void {
    const entry = this.#options.mempool.get(txid);
    if (!entry) return;
    for (const peer of this.#peers()) queueTransaction(peer, entry);
    this.#scheduleSend();
  }

  #syncView(): SyncView {
    return { chain: this.#options.chain, peers: this.#connections.peers.values() };
  }

  /** Outbound peers, except manually added ones, which take no slot. */
  #outbound(): Peer[] {
    return this.#peers().filter(({ isInbound, isManual }) => !isInbound && !isManual);
  }

  #peers(): Peer[] {
    return [...this.#connections.peers.values()];
  }
}
