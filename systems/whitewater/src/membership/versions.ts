/**
 * Feature detection for rolling upgrades: finds members whose version does not know a certain kind of log entry. They
 * would skip it, and their data would diverge.
 */
import type { Raft } from "@coracle/raft";

/**
 * Feature detection: the requests that members send each other, with the replies of this version. An earlier version
 * replies with another text, or an empty one.
 */
export const knowledge = { "knows-restore": "copies with alarms", "knows-users": "yes" } as const;
export type Knowledge = keyof typeof knowledge;

export const isKnowledge = (method: string): method is Knowledge => Object.hasOwn(knowledge, method);

const REQUEST_TIMEOUT_MS = 1000;

export interface Unfit {
  readonly name: string;
  /** The member did not answer, so its version is unknown. */
  readonly isSilent: boolean;
}

export async function membersWithout(
  raft: Pick<Raft, "status" | "request">,
  what: Knowledge,
  isNew: (answer: string) => boolean = (answer) => answer !== "",
): Promise<readonly Unfit[]> {
  const { id: self, members } = raft.status();
  const others = members.filter(({ id }) => id !== self);
  const answers = await Promise.all(
    others.map(({ id }) =>
      raft.request(id, what, new Uint8Array(), AbortSignal.timeout(REQUEST_TIMEOUT_MS)).catch(() => undefined),
    ),
  );
  return others.flatMap(({ name }, at): Unfit[] => {
    const answer = answers[at];
    if (answer === undefined) return [{ name, isSilent: true }];
    return isNew(Buffer.from(answer).toString()) ? [] : [{ name, isSilent: false }];
  });
}
