/**
 * A port on which a member answers like a Redis Sentinel, so that clients which are set up for Sentinel find the primary
 * and follow it.
 *
 * It is separate from the data port, because clients treat a Sentinel as another server. Most send it no password or a
 * different one. They subscribe to it even on a replica (Lettuce to all channels), and must stay connected through a
 * failover to be notified.
 */
import type { Socket } from "node:net";
import type { Logger } from "@coracle/pod";
import { type ListenerOptions, Listeners } from "../server/listeners.ts";
import type { Passwords } from "../server/passwords.ts";
import { rejectConnection } from "../server/sockets.ts";
import type { TlsTerminator } from "../server/tls-terminator.ts";
import type { Group } from "./group.ts";
import { SentinelSession } from "./session.ts";
import { eventsBetween, type GroupView, isDown, nextView, type Primary } from "./view.ts";

export interface SentinelOptions extends ListenerOptions {
  readonly group: Group;
  /** If there are any, clients must log in before they ask. */
  readonly passwords: Passwords;
  /** The data port's passwords, which are accepted here too. */
  readonly storePasswords: Passwords;
  /** Called for each wrong password. `client` is in the format of CLIENT INFO. */
  readonly onDeniedLogIn: (client: string, user: string) => void;
  readonly gate?: TlsTerminator | undefined;
  readonly maxClients: number;
  readonly logger: Pick<Logger, "error">;
  /** In milliseconds. Default: `performance.now`. */
  readonly now?: () => number;
}

const LOGIN_TIMEOUT_MS = 60_000;
/** How long a primary that is unsure of its role may take to confirm it. */
const CONFIRM_MS = 1000;

export class Sentinel {
  readonly group: Group;
  readonly passwords: Passwords;
  readonly storePasswords: Passwords;
  readonly onDeniedLogIn: SentinelOptions["onDeniedLogIn"];
  readonly logger: SentinelOptions["logger"];
  view: GroupView;
  /** 0 until it listens. */
  port = 0;
  readonly #options: SentinelOptions;
  readonly #now: () => number;
  /** In order of connection. */
  readonly #sessions = new Set<SentinelSession>();
  readonly listeners: Listeners;
  readonly #unsubscribe: (() => void)[] = [];
  #lastId = 0;
  #confirming: Promise<boolean> | undefined;
  #stopped: Promise<void> | undefined;

  constructor(options: SentinelOptions) {
    this.#options = options;
    this.listeners = new Listeners(options, { noDelay: true, allowHalfOpen: true }, (socket) => this.#admit(socket));
    this.#now = options.now ?? (() => performance.now());
    this.group = options.group;
    this.passwords = options.passwords;
    this.storePasswords = options.storePasswords;
    this.onDeniedLogIn = options.onDeniedLogIn;
    this.logger = options.logger;
    this.view = this.#viewAfter(undefined);
  }

  get clients(): number {
    return this.#sessions.size;
  }

  /** `port` 0 selects a free one. */
  async start(host: string, port: number): Promise<void> {
    this.port = await this.listeners.listen(host, port);
    const { log, peers } = this.group;
    this.#unsubscribe.push(log.subscribe(this.#publishChanges), peers.subscribe(this.#publishChanges));
    this.#publishChanges();
  }

  /** Idempotent. */
  stop(): Promise<void> {
    this.#stopped ??= new Promise((resolve) => {
      for (const unsubscribe of this.#unsubscribe) unsubscribe();
      resolve(this.listeners.close());
      this.#options.gate?.drop(this.#accept);
      for (const session of this.#sessions) session.end();
    });
    return this.#stopped;
  }

  /** A primary that is cut off may have been replaced. So it names itself only if it could answer a read. */
  async primary(): Promise<(Primary & { readonly isDown: boolean }) | undefined> {
    const { log } = this.group;
    const isConfirmed = log.status().role !== "primary" || log.canRead() || (await this.#confirm());
    const { primary } = this.view;
    const { role, staleMs } = log.status();
    const isUnsure = role === "primary" && !isConfirmed;
    return primary && { ...primary, isDown: isUnsure || isDown(primary, staleMs, this.#now()) };
  }

  /** Confirms leadership with a read barrier, which concurrent callers share. */
  #confirm(): Promise<boolean> {
    this.#confirming ??= new Promise<boolean>((resolve) => {
      const deadline = setTimeout(resolve, CONFIRM_MS, false).unref();
      void this.group.log
        .readBarrier()
        .then(
          () => resolve(true),
          () => resolve(false),
        )
        .finally(() => {
          clearTimeout(deadline);
          this.#confirming = undefined;
        });
    });
    return this.#confirming;
  }

  #viewAfter(before: GroupView | undefined): GroupView {
    return nextView(before, this.group.log.status(), this.group.peers.peers(), this.#now());
  }

  readonly #publishChanges = (): void => {
    const before = this.view;
    this.view = this.#viewAfter(before);
    if (this.group.refusal() !== undefined) return;
    for (const event of eventsBetween(before, this.view)) for (const session of this.#sessions) session.notify(event);
  };

  #admit(socket: Socket): void {
    const { gate } = this.#options;
    if (gate) gate.admit(socket, this.#accept);
    else this.#accept(socket);
  }

  readonly #accept = (socket: Socket): void => {
    socket.on("error", () => socket.destroy());
    if (this.#sessions.size >= this.#options.maxClients && !this.#evictClient()) {
      rejectConnection(socket, "ERR max number of clients reached");
      return;
    }
    const session = new SentinelSession(++this.#lastId, socket, this);
    this.#sessions.add(session);
    const deadline = setTimeout(() => session.isAuthorized || session.destroy(), LOGIN_TIMEOUT_MS).unref();
    socket.setKeepAlive(true, 60_000).on("close", () => {
      clearTimeout(deadline);
      this.#sessions.delete(session);
    });
  };

  /**
   * Evicts an unauthenticated client, so that such clients can't lock out the others: the oldest that has not
   * subscribed, else the newest. Applications stay subscribed for long, to hear of a failover.
   */
  #evictClient(): boolean {
    let chosen: SentinelSession | undefined;
    for (const session of this.#sessions) {
      if (session.isLoggedIn) continue;
      chosen = session;
      if (session.subscriptions === 0) break;
    }
    chosen?.destroy();
    return chosen !== undefined && this.#sessions.delete(chosen);
  }
}
