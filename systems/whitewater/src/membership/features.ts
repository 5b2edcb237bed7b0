/**
 * Feature detection for rolling upgrades: finds members whose version does not know a certain kind of log entry. They
 * would skip it, and their data would diverge.
 */
import type { Raft } from "@coracle/raft";

/** Each probe that members send each other, with this version's reply. Older versions reply differently. */
export const featureReplies = { "knows-restore": "copies with alarms", "knows-users": "yes" } as const;
export type FeatureProbe = keyof typeof featureReplies;

export const isFeatureProbe = (method: string): method is FeatureProbe => Object.hasOwn(featureReplies, method);

const REQUEST_TIMEOUT_MS = 1000;

export interface OutdatedMember {
  readonly name: string;
  /** The member did not answer, so its version is unknown. */
  readonly isUnreachable: boolean;
}

export async function membersWithoutFeature(
  raft: Pick<Raft, "status" | "request">,
  probe: FeatureProbe,
  hasFeature: (answer: string) => boolean = (answer) => answer !== "",
): Promise<readonly OutdatedMember[]> {
  const { id: self, members } = raft.status();
  const others = members.filter(({ id }) => id !== self);
  const answers = await Promise.all(
    others.map(({ id }) =>
      raft.request(id, probe, new Uint8Array(), AbortSignal.timeout(REQUEST_TIMEOUT_MS)).catch(() => undefined),
    ),
  );
  return others.flatMap(({ name }, index): OutdatedMember[] => {
    const answer = answers[index];
    if (answer === undefined) return [{ name, isUnreachable: true }];
    return hasFeature(Buffer.from(answer).toString()) ? [] : [{ name, isUnreachable: false }];
  });
}
