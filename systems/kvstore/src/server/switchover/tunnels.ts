/**
 * The requests with which members set up tunnels and feed them.
 *
 *     kind (1 byte) | the tunnel's random id (8; only for OPEN and FRAMES) | payload
 *
 * Other forwarded requests are JSON, so the first byte tells them apart. Releases before 0.4.0 reject these.
 */
import { randomBytes } from "node:crypto";
import { expectStorm } from "@coracle/base/accept";
import type { MemberLog } from "@coracle/lease-log";
import { WireError } from "@coracle/wire";
import { EMPTY, fromLatin1, latin1 } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import type { ScriptCache } from "../scripts/cache.ts";
import { Tunnel, type TunnelEnds } from "./tunnel.ts";

const [ASK, OPEN, FRAMES, COMPILE, STORM] = [1, 2, 3, 4, 5];
const ID_BYTES = 8;
const PAYLOAD_AT = 1 + ID_BYTES;
const TIMEOUT_MS = 10_000;
const MAX_COMPILE_MS = 4000;
/** Even as JSON, this fits into the smallest frame that a member's settings allow. */
const MAX_SCRIPT_BYTES = 512 * 1024;

/** Whether a member can take clients: now, perhaps later, or not at all. A `silent` one is not connected, or is slow. */
export type Readiness = "ready" | "waiting" | "unavailable" | "silent";

export interface TunnelsOptions {
  readonly forwarding: MemberLog["forwarding"];
  readonly scripts: Pick<ScriptCache, "recentSources" | "inherit" | "load">;
  readonly onStream: TunnelEnds["onStream"];
  readiness(): Readiness;
}

export class Tunnels {
  readonly #options: TunnelsOptions;
  readonly #byId = new Map<string, Tunnel>();
  #isClosed = false;

  constructor(options: TunnelsOptions) {
    this.#options = options;
  }

  ask(member: string): Promise<Readiness> {
    return this.#request(member, [Buffer.of(ASK)]).then(
      (answer) => answer.toString() as Readiness,
      (error: Error) => (error.cause instanceof WireError && error.cause.code !== "remote" ? "silent" : "unavailable"),
    );
  }

  /**
   * Has the member compile the scripts that ran last, one at a time, while this one still serves. For a job queue's, a
   * new primary that is short of CPU time would keep all clients waiting for seconds. Never rejects.
   */
  async warmUp(member: string): Promise<void> {
    const deadline = performance.now() + MAX_COMPILE_MS;
    for (const source of this.#options.scripts.recentSources(MAX_SCRIPT_BYTES, true)) {
      const leftMs = Math.floor(deadline - performance.now());
      if (leftMs <= 0 || !(await this.#request(member, [Buffer.of(COMPILE), source], leftMs).catch(() => false)))
        return;
    }
  }

  /** Has this member and its successor admit few new clients for a while, and spend their CPU time on the handover. */
  announceStorm(member: string, hasBegun: boolean): void {
    expectStorm(hasBegun);
    this.#request(member, [Buffer.of(STORM, Number(hasBegun))]).catch(() => undefined);
  }

  /** Also passes on the scripts that ran last: a library takes them for known as long as its connection lasts. */
  async open(member: string): Promise<Tunnel> {
    const id = randomBytes(ID_BYTES);
    const scripts = JSON.stringify(
      this.#options.scripts.recentSources(MAX_SCRIPT_BYTES).map((source) => latin1(source)),
    );
    const opened = this.#request(member, [Buffer.of(OPEN), id, Buffer.from(scripts)]);
    const tunnel = this.#add(member, id, undefined);
    await opened.catch(() => tunnel.close());
    return tunnel;
  }

  /** Undefined for a request that is not about tunnels. */
  answer(request: Buffer, from = ""): Buffer | undefined {
    const [kind] = request;
    const [id, payload] = [request.subarray(1, PAYLOAD_AT), request.subarray(PAYLOAD_AT)];
    if (kind === ASK) return Buffer.from(this.#isClosed ? "unavailable" : this.#options.readiness());
    if (kind === COMPILE) {
      this.#options.scripts.load(request.subarray(1));
      return EMPTY;
    }
    if (kind === STORM) {
      expectStorm(request[1] === 1);
      return EMPTY;
    }
    if (kind === OPEN) {
      this.#options.scripts.inherit((JSON.parse(payload.toString()) as string[]).map(fromLatin1));
      this.#add(from, Buffer.from(id), this.#options.onStream);
      return EMPTY;
    }
    if (kind !== FRAMES) return undefined;
    const tunnel = this.#byId.get(latin1(id));
    if (!tunnel) throw new KvStoreError("closed", "The tunnel is closed.");
    tunnel.receive(payload);
    return EMPTY;
  }

  close(): void {
    this.#isClosed = true;
    for (const tunnel of this.#byId.values()) tunnel.close();
  }

  #add(member: string, id: Buffer, onStream: TunnelEnds["onStream"]): Tunnel {
    const tunnel = new Tunnel({
      deliver: (frames) => this.#request(member, [Buffer.of(FRAMES), id, ...frames]),
      onStream,
      onClose: () => this.#byId.delete(latin1(id)),
    });
    this.#byId.set(latin1(id), tunnel);
    return tunnel;
  }

  async #request(member: string, parts: readonly Buffer[], timeoutMs = TIMEOUT_MS): Promise<Buffer> {
    const answer = await this.#options.forwarding.request(Buffer.concat(parts), timeoutMs, member);
    if (!answer) throw new KvStoreError("refused", `${member} takes no forwarded requests.`);
    return answer;
  }
}
