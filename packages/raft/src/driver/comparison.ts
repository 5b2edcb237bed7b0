/** The leader compares the state machines of all members, part by part (`compareMembers`), and finds who is wrong. */
import {
  compareMembers,
  type DigestVerdict,
  judgeDigests,
  type MemberDigest,
  type Pace,
  type PartDigest,
  type PartDigests,
} from "@coracle/base/integrity";
import type { WireEndpoint } from "@coracle/wire";
import type { Core } from "../core/core.ts";
import { hasQuorum } from "../core/membership.ts";
import type { Membership } from "../core/types.ts";
import type { Applier } from "./applier.ts";
import { decodeJson, encodeJson } from "./requests.ts";

interface DigestRequest {
  readonly index: number;
  readonly cursor: string | undefined;
}

export interface ComparisonParts {
  readonly core: Core;
  readonly endpoint: WireEndpoint;
  readonly applier: Applier;
}

/** The digests by member id; none if this member has stopped leading. */
export function compareAsLeader(parts: ComparisonParts, timeoutMs: number, pace: Pace): Promise<MemberDigest[]> {
  const { core, endpoint, applier } = parts;
  const self = core.state.config.id;
  const askOne = async (id: string, request: DigestRequest): Promise<PartDigest | undefined> => {
    if (id === self) return applier.digestAt(request.index, request.cursor, timeoutMs);
    const answer = await endpoint.request(id, "digest", encodeJson(request), { timeoutMs }).catch(() => undefined);
    return answer && decodeJson<{ part?: PartDigest }>(answer).part;
  };
  const ask = async (members: readonly string[], cursor: string | undefined): Promise<PartDigests> => {
    // No member can be past the leader's last entry, and the requests leave before any later one.
    const index = core.last;
    const byMember = new Map<string, PartDigest>();
    const collect = async (id: string) => {
      const part = await askOne(id, { index, cursor });
      if (part) byMember.set(id, part);
    };
    if (core.isLeading) await Promise.all(members.map(collect));
    return { index, byMember };
  };
  const others = core.progress().flatMap(({ id, isActive }) => (isActive ? [id] : []));
  return compareMembers(ask, self, others, pace);
}

export async function answerDigest(applier: Applier, payload: Buffer, timeoutMs: number): Promise<Uint8Array> {
  const { index, cursor } = decodeJson<DigestRequest>(payload);
  return encodeJson({ part: await applier.digestAt(index, cursor, timeoutMs) });
}

/** Learners can't outvote the voters: a repair needs an intact majority of those. */
export function judge(digests: readonly MemberDigest[], membership: Membership): DigestVerdict {
  const verdict = judgeDigests(digests, membership.members.length);
  if (verdict.kind !== "outvoted") return verdict;
  const agreeing = digests.map(({ member }) => member).filter((id) => !verdict.members.includes(id));
  if (hasQuorum(membership, (id) => agreeing.includes(id))) return verdict;
  return { kind: "undecided", groups: [agreeing, verdict.members] };
}
