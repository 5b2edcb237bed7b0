/**
 * Authenticates peers by their proof that they know the members' shared secret. A secret can be added to a running
 * cluster: peers without proof are accepted until every member has given one. From then on, a marker file in the data
 * folder makes proof mandatory. A new disk requires proof from the start.
 *
 * So a new disk can't join members that have no secret yet, and members without one can't come back later, unless the
 * operator sets MEMBERS_PROOF=optional for a while.
 *
 * @format whitewater: `members-proof`
 * If this empty file exists, peers must prove to this member that they know the shared secret.
 * @since preview 2: the file. Older members ignore it, but the newer members reject those members. So set
 * `MEMBERS_PROOF=optional` before you downgrade.
 */

import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import type { Logger } from "@coracle/pod";
import type { Raft, RaftOptions } from "@coracle/raft";
import { isSeal, sealAs } from "@coracle/wire";
import { messageOf } from "../errors.ts";
import type { MessageMacs } from "../http/message-macs.ts";
import type { MembersSecret } from "./members-secret.ts";

const MARKER_FILE = "members-proof";
const POLL_MS = 1000;

export interface PeerAuthOptions {
  /** It may become known later. */
  readonly secret: MembersSecret;
  readonly dataDir: string;
  /** Folder of the log. If it exists, the disk is not new. */
  readonly raftDir: string;
  /** Lets in members without proof, whatever the disk records. Default: false. */
  readonly isOptional?: boolean;
  readonly logger: Logger;
}

export class PeerAuth {
  readonly #options: PeerAuthOptions;
  readonly #proven = new Map<string, boolean>();
  #isProofRequired: boolean;
  #timer: NodeJS.Timeout | undefined;
  #hasWarned = false;

  private constructor(options: PeerAuthOptions, isProofRequired: boolean) {
    this.#options = options;
    this.#isProofRequired = isProofRequired;
  }

  /** Rejects with WireError `refused` if the secret can't be used. */
  static async open(options: PeerAuthOptions): Promise<PeerAuth> {
    const markerPath = join(options.dataDir, MARKER_FILE);
    if (options.isOptional) await rm(markerPath, { force: true });
    const [hasMarker, isOldDisk] = [existsSync(markerPath), existsSync(options.raftDir)];
    const peerAuth = new PeerAuth(options, hasMarker);
    // The others may demand proof from the start.
    if (options.secret.values().length === 0) await options.secret.waitForFirstRead();
    if (!hasMarker && !isOldDisk && !options.isOptional) await peerAuth.#requireProof();
    return peerAuth;
  }

  readonly proof: NonNullable<RaftOptions["proof"]> = {
    secrets: () => this.#options.secret.values(),
    isRequired: () => this.#isProofRequired,
    dialled: (member, isProven) => void this.#proven.set(member, isProven),
  };

  /** HMACs for membership requests and replies, which use HTTP. */
  readonly macs: MessageMacs = {
    make: (sender, ...parts) => {
      const secrets = this.#options.secret.values();
      return secrets.length > 0 ? sealAs(sender, secrets, parts) : undefined;
    },
    isValid: (mac, sender, ...parts) => {
      const secrets = this.#options.secret.values();
      if (mac === undefined || secrets.length === 0) {
        if (this.#isProofRequired && sender === "answerer" && secrets.length > 0) this.#warn();
        return !this.#isProofRequired;
      }
      return isSeal(sender, secrets, parts, mac);
    },
  };

  follow(raft: Pick<Raft, "status">): void {
    clearInterval(this.#timer);
    this.#timer = setInterval(() => void this.check(raft), POLL_MS);
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#options.secret.stop();
  }

  /** Checks once whether every member has proven itself. Never rejects. */
  async check(raft: Pick<Raft, "status">): Promise<void> {
    if (this.#isProofRequired || this.#options.isOptional) return;
    const { id, members } = raft.status();
    const hasProven = (member: string): boolean => member === id || this.#proven.get(member) === true;
    const isMember = members.some((member) => member.id === id);
    if (!isMember || !members.every((member) => hasProven(member.id))) return;
    const { logger } = this.#options;
    await this.#requireProof().then(
      (isProofRequired) =>
        isProofRequired && logger.info("all members have proven themselves: from now on nobody else is let in"),
      (error: unknown) => logger.warn("members without proof are still let in", { reason: messageOf(error) }),
    );
  }

  /** Warns only once, because a member that can't join asks again and again. */
  #warn(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#options.logger.warn(
      "ignoring members that don't prove that they know the members' secret; while some have none, set MEMBERS_PROOF=optional",
    );
  }

  /** Requires proof from now on. Resolves with false if there is no secret yet. */
  async #requireProof(): Promise<boolean> {
    const { dataDir, secret } = this.#options;
    if (secret.values().length === 0) return false;
    // Operators take the file as the sign that proof is required, so it must be true before the file appears.
    this.#isProofRequired = true;
    try {
      await replaceFile(join(dataDir, MARKER_FILE), "");
    } catch (error) {
      this.#isProofRequired = false;
      throw error;
    }
    return true;
  }
}
