/**
 * Finds the other nodes behind an address, and sends a message to all of them.
 *
 * DNS alone is not enough: its answers may be 30 seconds old, and a new node serves much sooner. So a new node
 * introduces itself, and learns from the replies whom the others know. It has joined once it has reached a node that
 * has joined, or DNS lists itself: such an answer also lists every node that is older.
 */
import { randomUUID } from "node:crypto";
import { lookup } from "node:dns/promises";
import { messageOf } from "@coracle/base";
import { joinHostPort } from "@coracle/base/address";
import { pause } from "@coracle/base/async";
import { JsonRpcError, jsonRpc } from "@coracle/base/json-rpc";
import { invalidParameters } from "../errors.ts";
import { boolean, list, readObject, text } from "../parameters.ts";
import type { Listener } from "../server/listen.ts";
import { formatMessage, type Message, readMessage } from "./messages.ts";
import { servePeerPort } from "./port.ts";

export interface PeerOptions {
  /** Where this node listens for its peers. Only they may be able to reach it. */
  readonly host: string;
  readonly port: number;
  /** Names that resolve to all nodes behind the address, with this one and those that are not ready. */
  readonly names: readonly { readonly host: string; readonly port: number }[];
  /** How long a peer may take to reply. After that it is not waited for until it replies again. Default: 2000. */
  readonly timeoutMs?: number | undefined;
}

export interface PeerHandlers {
  /** Nodes of another chain are ignored. One may have got the address of a former peer. */
  readonly chain: string;
  /** The message to a peer that has not replied for a while. */
  greeting(): Message;
  reply(request: Message): Promise<Message>;
  /** Called for each request and reply. `sender` is new with each start of a node. */
  onMessage(message: Message, sender: string): void;
  warn(message: string): void;
}

interface Peer {
  /** Nobody serves at an address that is `down`. A `silent` node may still serve. */
  state: "up" | "down" | "silent" | "self";
  heardAt: number;
}

const MAX_PEERS = 64;
/** The largest reply is a poll of pending transactions in full. */
const MAX_REPLY_BYTES = 128 << 20;
/** Longer than the 30 seconds for which a cluster's DNS keeps an answer. */
const JOIN_TIMEOUT_MS = 35_000;
const JOIN_RETRY_MS = 250;
const PROBE_MS = 1000;
const LOOKUP_MS = 30_000;

export class Peers {
  readonly timeoutMs: number;
  readonly #options: PeerOptions;
  readonly #handlers: PeerHandlers;
  readonly #id = randomUUID();
  /** By `host:port`. */
  readonly #peers = new Map<string, Peer>();
  readonly #stopped = new AbortController();
  #listener: Listener | undefined;
  #hasJoined = false;
  #isLeaving = false;

  constructor(options: PeerOptions, handlers: PeerHandlers) {
    this.#options = options;
    this.#handlers = handlers;
    this.timeoutMs = options.timeoutMs ?? 2000;
  }

  get upCount(): number {
    return this.#inState("up").length;
  }

  get isAnySilent(): boolean {
    return this.#inState("silent").length > 0;
  }

  /** Opens the port, and sends `hello` to all peers. Rejects if the port is in use. */
  async join(hello: Message): Promise<void> {
    this.#listener = await servePeerPort(this.#options, (params, from) => this.#answer(params, from));
    for (const end = performance.now() + JOIN_TIMEOUT_MS; !this.#hasJoined && performance.now() < end;) {
      for (const address of (await this.#lookUp()) ?? []) this.#add(address);
      await Promise.all(this.#inState("up", "down").map((address) => this.#call(address, hello)));
      if (!this.#hasJoined) await pause(JOIN_RETRY_MS);
    }
    const names = this.#options.names.map(({ host }) => host).join(", ");
    if (!this.#hasJoined) this.#handlers.warn(`${names} leads neither to this node nor to a peer, so it serves alone`);
    this.#hasJoined = true;
    // Those that the others have named have not heard of this node yet.
    await this.broadcast(hello);
    void this.#repair(this.#stopped.signal);
  }

  /** Resolves with the replies of the peers that are up. Never rejects. */
  async broadcast(message: Message): Promise<readonly Message[]> {
    const replies = await Promise.all(this.#inState("up").map((address) => this.#call(address, message)));
    return replies.filter((reply) => reply !== undefined);
  }

  /** Sends a last message. The peers then stop waiting for this node, whose address may soon drop all packets. */
  async leave(goodbye: Message): Promise<void> {
    this.#isLeaving = true;
    await this.broadcast(goodbye);
    this.#stopped.abort();
    await this.#listener?.close();
  }

  async #call(address: string, message: Message, isRetry = false): Promise<Message | undefined> {
    const peer = this.#peers.get(address);
    if (!peer) return undefined;
    const startedAt = performance.now();
    const client = jsonRpc(`http://${address}`, { timeoutMs: this.timeoutMs, maxResponseBytes: MAX_REPLY_BYTES });
    try {
      return this.#onReply(peer, await client.call("exchange", this.#envelope(message), this.#stopped.signal));
    } catch (error) {
      if (this.#stopped.signal.aborted) return undefined;
      // A connection may have been left by the peer's former process. And a timeout that is itself late shows that this
      // process has stood still, not the peer.
      const isInconclusive = codeOf(error) === "ECONNRESET" || performance.now() - startedAt > 1.5 * this.timeoutMs;
      if (isInconclusive && !isRetry) return this.#call(address, message, true);
      if (peer.heardAt < startedAt) this.#onFailure(address, peer, error);
      return undefined;
    }
  }

  #onReply(peer: Peer, result: unknown): Message | undefined {
    const { sender, hasJoined, isLeaving, peers, message } = readObject(result, "reply");
    const reply = readMessage(message);
    if (!isLeaving) peer.state = sender === this.#id ? "self" : "up";
    peer.heardAt = performance.now();
    if (peers !== undefined) for (const address of list(text).read(peers)) this.#add(address);
    this.#hasJoined ||= peer.state === "self" || boolean.read(hasJoined);
    if (peer.state === "self") return undefined;
    this.#handlers.onMessage(reply, text.read(sender));
    return reply;
  }

  #onFailure(address: string, peer: Peer, error: unknown): void {
    const isSilent = error instanceof JsonRpcError && error.code === "unreachable" && codeOf(error) !== "ECONNREFUSED";
    // A node that starts says so. Until then, it does not matter how its address fails.
    if (peer.state === "down") return;
    if (isSilent && peer.state === "up")
      this.#handlers.warn(
        `the peer ${address} does not reply, so its clients may see older blocks: ${messageOf(error)}`,
      );
    peer.state = isSilent ? "silent" : "down";
  }

  async #answer(params: unknown, host: string): Promise<object> {
    const { chain, sender, port, hasJoined, isLeaving, message } = readObject(params, "request");
    if (chain !== this.#handlers.chain) throw invalidParameters("this node has another chain");
    if (sender === this.#id) return this.#envelope({});
    const request = readMessage(message);
    const peer = this.#add(joinHostPort(host, Number(port)));
    if (peer) Object.assign(peer, { state: isLeaving ? "down" : "up", heardAt: performance.now() });
    this.#handlers.onMessage(request, text.read(sender));
    const reply = this.#envelope(await this.#handlers.reply(request));
    return hasJoined ? reply : { ...reply, peers: this.#inState("up") };
  }

  #envelope(message: Message): object {
    const [{ chain }, port] = [this.#handlers, this.#listener?.port];
    const phase = { hasJoined: this.#hasJoined, isLeaving: this.#isLeaving };
    return { chain, sender: this.#id, port, ...phase, message: formatMessage(message) };
  }

  /** Tries the missing peers again, and forgets those that DNS no longer lists. Sends nothing while all is well. */
  async #repair(signal: AbortSignal): Promise<void> {
    let lookedUpAt = performance.now();
    while (await pause(PROBE_MS, signal)) {
      const missing = this.#inState("down", "silent");
      if (missing.length === 0 && this.#peers.size > 0) continue;
      await Promise.all(missing.map((address) => this.#call(address, this.#handlers.greeting())));
      if (performance.now() - lookedUpAt < LOOKUP_MS) continue;
      lookedUpAt = performance.now();
      const listed = await this.#lookUp();
      if (!listed) continue;
      for (const address of this.#inState("down", "silent")) if (!listed.includes(address)) this.#peers.delete(address);
      for (const address of listed) this.#add(address);
    }
  }

  /** Undefined if a name can't be resolved. */
  async #lookUp(): Promise<readonly string[] | undefined> {
    const resolved = this.#options.names.map(async ({ host, port }) =>
      (await lookup(host, { all: true })).map(({ address }) => joinHostPort(address, port)),
    );
    return (await Promise.all(resolved).catch(() => undefined))?.flat();
  }

  /** Undefined if there are too many. */
  #add(address: string): Peer | undefined {
    if (!this.#peers.has(address) && this.#peers.size < MAX_PEERS)
      this.#peers.set(address, { state: "up", heardAt: 0 });
    return this.#peers.get(address);
  }

  #inState(...states: readonly Peer["state"][]): readonly string[] {
    return [...this.#peers].filter(([, { state }]) => states.includes(state)).map(([address]) => address);
  }
}

const codeOf = (error: unknown): unknown => ((error as Error).cause as NodeJS.ErrnoException | undefined)?.code;
