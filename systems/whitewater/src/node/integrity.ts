/** What this pod knows about its volume, for `monitorIntegrity`. It outlives the member, which a repair may reopen. */
import type { Damage, ElectionReport, IntegrityProblem, MemberDigest, Pace, Repair } from "@coracle/base/integrity";
import type { IntegritySource, Logger } from "@coracle/pod";
import type { RaftIntegrity } from "@coracle/raft";
import { WhitewaterError } from "../errors.ts";
import type { MemberRecord } from "../membership/member-record.ts";

export class VolumeIntegrity implements IntegritySource {
  readonly #memberRecord: Pick<MemberRecord, "scrub" | "record">;
  readonly #logger: Logger;
  #raft: RaftIntegrity | undefined;
  #beyondRepair: IntegrityProblem | undefined;
  #digests: readonly MemberDigest[] = [];

  constructor(memberRecord: Pick<MemberRecord, "scrub" | "record">, logger: Logger) {
    this.#memberRecord = memberRecord;
    this.#logger = logger;
  }

  get repairs(): number {
    return this.#raft?.repairs ?? 0;
  }

  get lastRepair(): Repair | undefined {
    return this.#raft?.lastRepair;
  }

  attach(raft: RaftIntegrity): Promise<void> {
    this.#raft = raft;
    if (raft.problem()?.state === "damaged")
      this.#logger.warn(
        "the repair begins only if a majority of the members is intact; if not, coracle verify says what to do",
      );
    return this.#scrubRecord(raft);
  }

  /** Notes damage that keeps the member from opening. */
  giveUp(damage: Damage): void {
    this.#beyondRepair = { state: "damaged", ...damage, remedy: NO_COPY_REMEDY };
    this.#logger.error(`the data is damaged, and there is no member to copy from. ${NO_COPY_REMEDY}.`, { ...damage });
  }

  async check(pace: Pace): Promise<void> {
    const raft = this.#raft;
    if (!raft) throw new WhitewaterError("not-formed", "this pod is not a member yet");
    this.#digests = [];
    await this.#scrubRecord(raft);
    await raft.check(pace);
    this.#digests = raft.digests();
  }

  async #scrubRecord(raft: RaftIntegrity): Promise<void> {
    const repaired = await this.#memberRecord.scrub();
    if (!repaired) return;
    this.#logger.error("a file on this member's disk was damaged, and is written anew", { ...repaired });
    await raft.countRepair(repaired);
  }

  onDamage(damage: Damage): void {
    this.#raft?.onDamage(damage);
  }

  problem(): IntegrityProblem | undefined {
    return this.#beyondRepair ?? this.#raft?.problem();
  }

  warnings(): readonly string[] {
    return this.#raft?.warnings() ?? [];
  }

  election(): ElectionReport | undefined {
    return this.#beyondRepair ? undefined : this.#raft?.election?.();
  }

  emptyDisk(): string | undefined {
    const { disk, cluster } = this.#memberRecord.record;
    return cluster ? undefined : disk;
  }

  digests(): readonly MemberDigest[] {
    return this.#digests;
  }
}

const NO_COPY_REMEDY =
  "Its files stay as they are. Set IGNORE_DAMAGE=true to serve what is readable, or restore a backup";
