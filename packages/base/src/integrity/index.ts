/** What it takes to find and repair corrupt data: paced scrubbing, the comparison of members, and quarantine. */

export { type Damage, DamageError, damageIn } from "../errors.ts";
export type { MemberResult, Verification } from "./assess.ts";
export { checkedJson, parseCheckedJson } from "./checked-json.ts";
export {
  COMPACTION_PATH,
  type CompactionOutcome,
  type CompactionProgress,
  type CompactionReport,
} from "./compaction-report.ts";
export { compareMembers, type PartDigest, type PartDigests } from "./compare.ts";
export { DigestRequests } from "./digest-requests.ts";
export { type DiskCode, isDiskCode } from "./disk-code.ts";
export { findLostMajority, findLostQuorum, type LostMajority, type LostQuorum } from "./lost-majority.ts";
export { createPace, type Pace, partOf, unpaced } from "./pace.ts";
export { Quarantine, type Repair } from "./quarantine.ts";
export {
  type ElectionReport,
  INTEGRITY_PATH,
  type IntegrityProblem,
  type IntegrityReport,
  VERIFY_PATH,
} from "./report.ts";
export { type DigestVerdict, judgeDigests, type MemberDigest } from "./verdict.ts";
export { type VerifyOptions, type VerifyTarget, verifyMembers } from "./verify.ts";
export {
  isOutsideShard,
  isWellFormedConsent,
  type MissingData,
  parseWitnessReport,
  WITNESS_PATH,
  type WitnessReport,
} from "./witness-report.ts";
