/**
 * Takes plain clients through a planned change of the primary. They know only the Service, and follow no redirection.
 *
 *     off ─▶ holding ─▶ searching ─▶ relaying ─▶ off
 *
 * - `holding`: still the primary. Each connection stops before its next command, and those under way end. Only then
 *   does the log hand over, so no write is in doubt. If that fails, the connections go on here.
 * - `searching`: demoted. The commands wait until another member says that it serves.
 * - `relaying`: a connection with a command for the primary is piped there, with its session's state (drain.ts).
 *
 * A command thus runs on one member only, which checks it as any other. Whatever goes wrong, the way out is that of a
 * failover: refusals and closed connections (session/redirects.ts).
 *
 * The Service follows a switchover seconds late. A client that is refused or disconnected at once comes back to the
 * same pod, and many libraries retry only once. Holding commands until then would pause writes for seconds. Relaying
 * for good, or a proxy in front of the members, would add work to every command. A deposed primary relays nothing:
 * after a freeze, its sockets hold writes that their clients have long since sent elsewhere.
 */
import { pause } from "@coracle/base/async";
import { cpuPressure } from "@coracle/base/cpu-pressure";
import type { HandoverHooks, MemberLog } from "@coracle/lease-log";
import type { Reply } from "../../reply.ts";
import type { Request } from "../../resp/parser.ts";
import { canReadNow, UNBLOCKED } from "../access.ts";
import { activeShards, isPrimary } from "../backend.ts";
import type { Call } from "../session/call.ts";
import { isSubscribed } from "../session/channels.ts";
import type { ServerContext } from "../session/context.ts";
import { disconnectIfRevoked } from "../session/revoked.ts";
import type { Session } from "../session/session.ts";
import { Drain, dropAbandoned, type MovableConnection } from "./drain.ts";
import {
  canMove,
  isBlocking,
  needsPrimary,
  restoreSession,
  type SavedSession,
  wereInterrupted,
} from "./moved-session.ts";
import type { Tunnel, TunnelStream } from "./tunnel.ts";
import { type Readiness, Tunnels } from "./tunnels.ts";

/** A command that takes longer, such as a slow script, is cut off as in a failover. */
const MAX_QUIESCE_MS = 2000;
export const MAX_SUCCESSOR_WAIT_MS = 10_000;
/** With the backup agent's last read, this fits into a pod's grace period. */
const MAX_STOP_MS = 15_000;
const POLL_MS = 10;

export interface SwitchoverOptions {
  readonly context: ServerContext;
  readonly forwarding: MemberLog["forwarding"];
  readonly connections: ReadonlyMap<Session, MovableConnection>;
  /** How long clients are relayed. With 0, this member only accepts those that others relay. */
  readonly drainMs: number;
  /** Serves a stream like a client's socket. Undefined if there are too many clients. */
  accept(stream: TunnelStream, saved: SavedSession): MovableConnection | undefined;
}

export class Switchover implements HandoverHooks {
  readonly tunnels: Tunnels;
  readonly #options: SwitchoverOptions;
  readonly #parked = new Set<MovableConnection>();
  /** An earlier one goes on if this member leads again meanwhile. */
  readonly #drains = new Set<Drain>();
  #phase: "off" | "holding" | "searching" | Drain = "off";
  #handovers = 0;
  #heldAt = 0;
  #candidates: readonly string[] = [];
  /** Counts changes of the role, so that a search knows when it is out of date. */
  #roleChanges = 0;
  #stopsAt: number | undefined;
  #mayRelay: boolean;

  constructor(options: SwitchoverOptions) {
    this.#options = options;
    this.#mayRelay = options.drainMs > 0;
    this.tunnels = new Tunnels({
      forwarding: options.forwarding,
      scripts: options.context.scripts,
      readiness: () => this.#readiness(),
      onStream: (stream, header) => this.#adopt(stream, JSON.parse(header.toString())),
    });
  }

  /** Whether a demotion that happens now was planned. */
  get isPlanned(): boolean {
    return this.#handovers > 0;
  }

  /** Whether plain clients are served here, even if this member is not the primary. */
  get isOn(): boolean {
    return this.#phase !== "off";
  }

  /** Whether this session's connection stays open although this member ceases to be the primary. */
  keeps(session: Session): boolean {
    return this.isOn && canMove(session);
  }

  /** Whether the connection must stop before this command, and call `park`. Notes whether it is a fetcher's. */
  holds(session: Session, next: Request | Call): boolean {
    if (!this.keeps(session) || !needsPrimary(session, next)) return false;
    session.client.isFetcher = isBlocking(session, next);
    return true;
  }

  /** Whether the connection must drop these replies, and take up the calls again. */
  repeats(session: Session, calls: readonly Call[], replies: readonly Reply[]): boolean {
    return this.holds(session, calls[0] as Call) && wereInterrupted(calls, replies);
  }

  park(connection: MovableConnection): void {
    if (this.#phase instanceof Drain) this.#phase.add(connection);
    else this.#parked.add(connection);
  }

  async around<T>(handOver: () => Promise<T>, to: string): Promise<T> {
    const { backend } = this.#options.context;
    if (this.#mayRelay) await this.tunnels.warmUp(to);
    this.#handovers++;
    try {
      if (this.#mayRelay && !activeShards(backend) && isPrimary(backend.log.status())) await this.#quiesce();
      // Patient clients that are held don't connect, so a short queue costs them nothing.
      if (this.isOn && cpuPressure.isStarved) this.tunnels.announceStorm(to, false);
      return await handOver();
    } finally {
      if (--this.#handovers === 0 && this.#phase === "holding") this.#turnOff();
    }
  }

  onDemotion(): void {
    if (this.#phase !== "holding") return;
    this.#phase = "searching";
    void this.#relayClients(++this.#roleChanges);
  }

  /**
   * For a process that follows a crashed one in its pod, and so may still be in the Service. A primary that is deposed
   * relays nobody: its sockets may hold writes that their clients have given up long ago.
   */
  onRestart(members: readonly string[]): void {
    const { context, drainMs } = this.#options;
    if (drainMs === 0 || members.length === 0 || activeShards(context.backend)) return;
    this.#phase = "holding";
    this.#candidates = members;
    this.#heldAt = performance.now();
    this.onDemotion();
  }

  onPromotion(): void {
    this.#roleChanges++;
    this.#turnOff();
  }

  /** For a process that will be killed within a second or two, which would leave a relayed write in doubt. */
  forgoRelay(): void {
    this.#mayRelay = false;
  }

  /** Call this before the log stops. */
  announceStop(): void {
    this.#stopsAt ??= performance.now() + MAX_STOP_MS;
  }

  async drain(): Promise<void> {
    while (this.#phase === "searching" || this.#drains.size > 0) {
      for (const drain of this.#drains) drain.hurry(this.#stopsAt ?? 0);
      await pause(5 * POLL_MS);
    }
  }

  async #quiesce(): Promise<void> {
    this.#phase = "holding";
    this.#candidates = this.#options.context.backend.log.status().replicas.map(({ id }) => id);
    this.#heldAt = performance.now();
    const deadline = this.#heldAt + MAX_QUIESCE_MS;
    while (this.#movable().some(({ isExecuting }) => isExecuting) && performance.now() < deadline) await pause(POLL_MS);
  }

  async #relayClients(roleChange: number): Promise<void> {
    const { context, drainMs } = this.#options;
    const isCurrent = (): boolean => this.#roleChanges === roleChange;
    const tunnel = await this.#findSuccessor(isCurrent);
    if (!isCurrent()) return tunnel?.close();
    if (!tunnel) {
      context.logger.warn("no new primary takes this member's clients, so they are disconnected");
      return this.#turnOff(this.#movable());
    }
    // After a slow handover, a member that is stopping still needs half of its time for closing connections.
    const leftMs = Math.max(1, (this.#stopsAt ?? Number.POSITIVE_INFINITY) - performance.now());
    const drain = new Drain(tunnel, Math.min(drainMs, leftMs), () => {
      const { primary } = context.backend.log.status();
      if (primary) this.tunnels.announceStorm(primary, true);
    });
    context.logger.info("relaying clients to the new primary", {
      heldMs: Math.round(performance.now() - this.#heldAt),
    });
    this.#phase = drain;
    this.#drains.add(drain);
    // Subscribers may never send a command. They go first, so that they hear what the others publish.
    const subscribers = this.#movable().filter(({ session, isExecuting }) => isSubscribed(session) && !isExecuting);
    const held = drain.withoutAbandoned(this.#takeParked());
    for (const connection of new Set([...subscribers, ...held])) this.park(connection);
    // Those that have had no command for the primary may have come through the Service all the same.
    let early: readonly MovableConnection[] | undefined;
    await drain.run(() => {
      early = isCurrent() ? this.#movable() : [];
      for (const connection of early) if (connection.isAtRest) connection.retire();
    });
    if (isCurrent()) this.#turnOff(early ?? this.#movable());
    await drain.close();
    this.#drains.delete(drain);
  }

  /** Asks all members, since it is no use waiting if all of them are stopping. A silent one delays nothing. */
  async #findSuccessor(isWanted: () => boolean): Promise<Tunnel | undefined> {
    const { log } = this.#options.context.backend;
    const answers = new Map<string, Readiness>(this.#candidates.map((id) => [id, "waiting"]));
    const asked = new Set<string>();
    const deadline = performance.now() + MAX_SUCCESSOR_WAIT_MS;
    for (let round = 0; isWanted() && performance.now() < deadline; round++) {
      const { primary = "" } = log.status();
      const areAllGone = [...answers.values()].every((answer) => answer === "unavailable" || answer === "silent");
      if (answers.get(primary) === "unavailable" || (areAllGone && this.#stopsAt !== undefined)) break;
      for (const [id, answer] of answers) {
        if (answer === "ready") return this.tunnels.open(id);
        if (asked.has(id) || (id !== primary && round % 20 !== 0)) continue;
        asked.add(id);
        void this.tunnels
          .ask(id)
          .then((readiness) => answers.set(id, readiness))
          .finally(() => asked.delete(id));
      }
      await pause(POLL_MS);
    }
    return undefined;
  }

  #turnOff(retiring: readonly MovableConnection[] = []): void {
    this.#phase = "off";
    for (const connection of retiring) connection.retire();
    // Not within the log's notice of a new role.
    for (const connection of dropAbandoned(this.#takeParked())) setImmediate(() => connection.resume());
  }

  #takeParked(): readonly MovableConnection[] {
    const parked = [...this.#parked];
    this.#parked.clear();
    return parked;
  }

  #movable(): readonly MovableConnection[] {
    return [...this.#options.connections.values()].filter(({ session }) => canMove(session));
  }

  #readiness(): Readiness {
    const { backend } = this.#options.context;
    if (isPrimary(backend.log.status()) && canReadNow(backend)) return "ready";
    return this.#stopsAt === undefined ? "waiting" : "unavailable";
  }

  #adopt(stream: TunnelStream, saved: SavedSession): void {
    const connection = this.#options.accept(stream, saved);
    if (!connection) return;
    const { session } = connection;
    // It has asked for the primary, so it must never read stale data, even if this member is one no more.
    session.isDemoted = !isPrimary(session.server.backend.log.status());
    if (restoreSession(session, saved)) disconnectIfRevoked(session);
    else connection.destroy();
    stream.restState = () => (!connection.isAtRest ? undefined : isSubscribed(session) ? "listen" : "rest");
    stream.on("retire", () => {
      session.server.waiters.end(session, UNBLOCKED);
      connection.retire();
    });
    if (!isSubscribed(session) || !session.isDemoted) return;
    if (this.#phase instanceof Drain) this.park(connection);
    else if (this.#phase === "off") connection.retire();
  }
}
