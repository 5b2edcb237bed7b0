/**
 * A client of Sentinel's port. Its requests are answered one after the other.
 *
 * Bounds: requests are small, and nothing is read while a reply is unsent. A client that does not read its messages is
 * disconnected.
 */
import type { Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { KvStoreError } from "../errors.ts";
import { PushMessage, type Reply, ReplyError } from "../reply.ts";
import { type RespVersion, writeReply } from "../resp/encode.ts";
import { parseInline } from "../resp/inline.ts";
import type { RequestLimits } from "../resp/limits.ts";
import { OutputBuffer } from "../resp/output.ts";
import { type Request, RequestParser } from "../resp/parser.ts";
import { isOneOf } from "../server/passwords.ts";
import { drained } from "../server/sockets.ts";
import { answer } from "./commands.ts";
import type { Caller } from "./group.ts";
import { type ClientView, eventText, type Master } from "./reports.ts";
import type { Sentinel } from "./sentinel.ts";
import type { SentinelEvent } from "./view.ts";

const LIMITS: RequestLimits = { maxBulkBytes: 4096, maxArguments: 65, maxInlineBytes: 4096, maxRequestBytes: 8192 };
const MAX_UNSENT_BYTES = 64 * 1024;
const REQUESTS_PER_TURN = 16;
/** Closing at once could cost the client the last reply. */
const LINGER_MS = 100;

export class SentinelSession {
  readonly id: number;
  readonly sentinel: Sentinel;
  /** Each subscription, with the channels that it matches. */
  readonly channels = new Map<string, readonly string[]>();
  readonly patterns = new Map<string, readonly string[]>();
  name = "";
  respVersion: RespVersion = 2;
  /** Whether it has given a password (Sentinel's or the store's). `isAuthorized` also holds if none is required. */
  isLoggedIn = false;
  isAuthorized: boolean;
  /** Set this to end the connection after the reply. */
  isEnding = false;
  readonly #socket: Socket;
  readonly #isTrusted: boolean;
  readonly #caller: Caller;
  readonly #parser = new RequestParser(LIMITS);
  readonly #output = new OutputBuffer();
  #isRunning = false;

  constructor(id: number, socket: Socket & { readonly servername?: string | false | null }, sentinel: Sentinel) {
    this.id = id;
    this.sentinel = sentinel;
    const { isTrusted, isExternal } = sentinel.listeners.originOf(socket);
    this.#isTrusted = isTrusted;
    this.isAuthorized = isTrusted && sentinel.passwords().length === 0;
    this.#socket = socket;
    const unmapped = (address = ""): string => address.replace(/^::ffff:/, "");
    const reachedHost = socket.servername || unmapped(socket.localAddress);
    this.#caller = { address: unmapped(socket.remoteAddress), reachedHost, isExternal };
    socket.on("data", (chunk: Buffer) => {
      if (this.isEnding) return;
      this.#parser.push(chunk);
      void this.#run();
    });
    socket.on("end", () => void this.#run());
  }

  /** The first fields of CLIENT INFO. */
  get line(): string {
    const { remoteAddress, remotePort, localAddress, localPort } = this.#socket;
    return `id=${this.id} addr=${remoteAddress}:${remotePort} laddr=${localAddress}:${localPort}`;
  }

  get subscriptions(): number {
    return this.channels.size + this.patterns.size;
  }

  /** If any password is set, SENTINEL FAILOVER needs a login, even where queries don't. */
  get mayAdminister(): boolean {
    return this.isLoggedIn || this.#passwords.length === 0;
  }

  /** Protected mode: the client needs a password, and none is set. */
  get isDenied(): boolean {
    return !this.#isTrusted && this.#passwords.length === 0;
  }

  get #passwords(): readonly string[] {
    return [...this.sentinel.passwords(), ...this.sentinel.storePasswords()];
  }

  /** Some clients send the store's password to Sentinels too. Where there is none at all, any is accepted. */
  logIn(password: Buffer): boolean {
    const passwords = this.#passwords;
    if (!isOneOf(passwords, password)) return passwords.length === 0;
    this.isLoggedIn = true;
    this.isAuthorized = true;
    return true;
  }

  get clientView(): ClientView {
    const { view, group } = this.sentinel;
    const { masterName, replicasAnswerReads, locate } = group;
    return { masterName, view, replicasAnswerReads, addressOf: (id, port) => locate(id, port, this.#caller) };
  }

  /** Undefined if this member has never known a primary. */
  async master(): Promise<Master | undefined> {
    const primary = await this.sentinel.primary();
    const address = primary && this.clientView.addressOf(primary.id, "client");
    return primary && address && { ...primary, ...address };
  }

  notify(event: SentinelEvent): void {
    const text = this.subscriptions > 0 ? eventText(this.clientView, event) : undefined;
    if (text === undefined) return;
    if (this.channels.has(event.channel)) this.#send(new PushMessage(["message", event.channel, text]));
    for (const [pattern, channels] of this.patterns)
      if (channels.includes(event.channel))
        this.#send(new PushMessage(["pmessage", Buffer.from(pattern, "latin1"), event.channel, text]));
    if (this.#socket.writableLength > MAX_UNSENT_BYTES) this.destroy();
  }

  /** Ends the connection once what was written has been sent. */
  end(): void {
    this.isEnding = true;
    if (!this.#socket.writableEnded) this.#socket.end();
    setTimeout(() => this.destroy(), LINGER_MS).unref();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#socket.pause();
    try {
      await this.#answerAll();
    } catch (error) {
      if (error instanceof KvStoreError && error.code === "protocol")
        this.#send(new ReplyError(`ERR ${error.message}`));
      else this.sentinel.logger.error("a question to Sentinel's port failed unexpectedly", { error });
      this.isEnding = true;
    }
    this.#isRunning = false;
    if (this.isEnding || this.#socket.readableEnded) this.end();
    this.#socket.resume();
  }

  async #answerAll(): Promise<void> {
    for (let count = 1; !this.isEnding && !this.#socket.destroyed; count++) {
      const request = this.#parser.next();
      if (!request) return;
      const { name, args } = wordsOf(request);
      if (name !== undefined) this.#send(await answer(this, name, args));
      await drained(this.#socket);
      if (count % REQUESTS_PER_TURN === 0) await nextTurn();
    }
  }

  #send(reply: Reply): void {
    if (!this.#socket.writable) return;
    writeReply(this.#output, reply, this.respVersion);
    for (const piece of this.#output.take()) this.#socket.write(piece);
  }
}

/** A blank line has no name. */
function wordsOf(request: Request): { readonly name: string | undefined; readonly args: readonly Buffer[] } {
  if ("args" in request) return request;
  const [name, ...args] = parseInline(request.line)?.args ?? [];
  return { name: name?.toString("latin1"), args };
}
