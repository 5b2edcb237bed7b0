/** Faults on the leader's process: signals sent from inside its pod. */
import { resources } from "@coracle/kube";
import { DrillError } from "../errors.ts";
import type { Fault, Injection, Strike } from "./types.ts";

/**
 * The kernel protects a container's first process from signals sent from inside the container. So on most clusters
 * neither SIGKILL nor SIGSTOP reaches it. They do if the pod's containers share a process namespace, and on the
 * embedded cluster.
 */
const FIRST_PROCESS = 1;
/** The command that sends the signal is killed together with the container's first process. */
const KILLED = 137;

async function signal({ ground, plugin, leader }: Strike, name: "SIGKILL" | "SIGSTOP" | "SIGCONT", pid: number) {
  const command = ["node", "-e", `process.kill(${pid}, "${name}")`];
  const { code, output } = await ground.exec(leader.name, plugin.container, command);
  if (code !== 0 && code !== KILLED)
    throw new DrillError("impossible", `${name} could not be sent inside ${leader.name}: ${output.trim()}`);
}

const processId = ({ plugin, ground, leader }: Strike): Promise<number | undefined> =>
  plugin.processId(ground.access, leader);

export const kill: Fault = {
  endsTerm: true,
  summary: "SIGKILL to the leader's process; where a container's first process can't be killed from inside, kill-pod",
  async inject(strike) {
    const pid = await processId(strike);
    if (pid === undefined || pid === FIRST_PROCESS) return { ...(await deleteAtOnce(strike)), as: "kill-pod" };
    await signal(strike, "SIGKILL", pid);
    return { how: `SIGKILL to process ${pid} in ${strike.leader.name}` };
  },
};

async function deleteAtOnce({ ground, leader }: Strike): Promise<Injection> {
  await ground.kube.delete(resources.pods, leader.name, { namespace: ground.namespace, gracePeriodSeconds: 0 });
  return {
    how: `${leader.name} deleted without grace; a real kubelet still sends SIGTERM first, so there this is no crash`,
  };
}

/**
 * A new pod gets the name, with another address. On the embedded cluster the pod's processes die at once. A real kubelet
 * sends SIGTERM and waits two seconds, in which a leader can hand over.
 */
export const killPod: Fault = {
  endsTerm: true,
  summary: "the leader's pod deleted without grace",
  inject: deleteAtOnce,
};

export const pause: Fault = {
  endsTerm: true,
  summary: "SIGSTOP to the leader's process until another leads, then SIGCONT",
  async inject(strike) {
    const pid = await processId(strike);
    if (pid === undefined || pid === FIRST_PROCESS)
      throw new DrillError("impossible", "a container's first process can't be stopped from inside on this cluster");
    await signal(strike, "SIGSTOP", pid);
    return {
      how: `SIGSTOP to process ${pid} in ${strike.leader.name}, later SIGCONT`,
      heal: () => signal(strike, "SIGCONT", pid),
    };
  },
};
