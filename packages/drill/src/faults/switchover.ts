/** A planned change of the leader, by the service's own means. */
import { nameOf } from "@coracle/kube";
import { DrillError } from "../errors.ts";
import { reasonOf } from "../wait.ts";
import { awaitBriefly, chooseFollower } from "./steps.ts";
import type { Fault, FaultInput } from "./types.ts";

/** How long the drill may take to learn of the new leader. */
const NOTICE_MS = 5000;

/** Resolves with whether that member leads now. A busy leader may rightly refuse. */
export async function handOver(input: FaultInput, to: string): Promise<boolean> {
  const { access } = input.context;
  const hasTakenOver = (): boolean => access.leader?.() === to;
  const leader = access.members().find(({ name }) => name === access.leader?.());
  if (hasTakenOver() || !leader || !input.plugin.handOver) return hasTakenOver();
  try {
    await input.plugin.handOver(access, leader, to);
  } catch (error) {
    input.log(`${leader.name} did not hand over to ${to}: ${reasonOf(error)}`);
    return false;
  }
  return awaitBriefly(input, `${to} to lead`, hasTakenOver, NOTICE_MS);
}

export const switchover: Fault = {
  endsTerm: false,
  minReplicas: 2,
  summary: "the leader told to hand over to a follower",
  async inject(input) {
    if (!input.plugin.handOver) throw new DrillError("impossible", "the drill's plug-in can't ask for a switchover");
    const to = nameOf(chooseFollower(input));
    const isDone = await handOver(input, to);
    return {
      how: `${input.leader.name} told to hand over to ${to}`,
      findings: () => (isDone ? {} : { untried: "a switchover" }),
    };
  },
};
