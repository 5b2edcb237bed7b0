/** Faults that kill or pause the leader's process, or kill its pod. */
import { resources } from "@coracle/kube";
import { killProgram, pauseProgram, type Target } from "./signals.ts";
import { rebootPods } from "./steps.ts";
import type { Fault, FaultInput } from "./types.ts";

const targetOf = ({ plugin, context, leader, pod }: FaultInput): Target => ({
  pod,
  container: plugin.container,
  processId: async () => plugin.processId?.(context.access, leader),
});

export const kill: Fault = {
  endsTerm: true,
  summary: "SIGKILL to the leader's process",
  async inject(input) {
    await (input.skipsBackoff ? rebootPods(input, [input.pod]) : killProgram(input.context, targetOf(input)));
    return { how: `SIGKILL in ${input.leader.name}` };
  },
};

/** A new pod gets the name, with another address. */
export const killPod: Fault = {
  endsTerm: true,
  summary: "the leader's pod deleted without grace",
  async inject({ context, leader }) {
    await context.kube.delete(resources.pods, leader.name, { namespace: context.namespace, gracePeriodSeconds: 0 });
    return {
      how: `${leader.name} deleted without grace; a real kubelet still sends SIGTERM first, so there this is no crash`,
    };
  },
};

export const pause: Fault = {
  endsTerm: true,
  minReplicas: 2,
  summary: "SIGSTOP to the leader's process until another leads, then SIGCONT",
  inject: async (input) => ({
    how: `SIGSTOP in ${input.leader.name}, later SIGCONT`,
    outlastsClients: true,
    heal: await pauseProgram(input.context, targetOf(input), input.timeoutMs),
  }),
};
