/** Finds what this machine lacks for the embedded cluster. */
import type { MachineFacts, Rule } from "./types.ts";

const GIB = 2 ** 30;
const MIN_NODE_MAJOR = 26;

export const machineRules: Readonly<Record<string, Rule<MachineFacts>>> = {
  node: ({ nodeVersion }) =>
    Number.parseInt(nodeVersion.slice(1), 10) < MIN_NODE_MAJOR && {
      level: "fault",
      what: `Node.js is ${nodeVersion}`,
      means: `coracle needs ${MIN_NODE_MAJOR} or later`,
      fix: "install a newer Node.js: https://nodejs.org",
    },
  kubectl: ({ kubectl }) =>
    kubectl === undefined && {
      level: "warning",
      what: "kubectl is not installed",
      means: "coracle works without it; the lines that it shows for kubectl do not",
      fix: "https://kubernetes.io/docs/tasks/tools/",
    },
  disk: ({ freeBytes, home }) =>
    freeBytes < GIB && {
      level: freeBytes < GIB / 4 ? "fault" : "warning",
      what: `${Math.round(freeBytes / 2 ** 20)} MiB are free for ${home}`,
      means: "systems stop taking writes before the disk is full",
      fix: "free space, or set CORACLE_HOME to a folder on another disk",
    },
  memory: ({ freeMemoryBytes }) =>
    freeMemoryBytes < GIB / 2 && {
      level: "warning",
      what: `${Math.round(freeMemoryBytes / 2 ** 20)} MiB of memory are free`,
      means: "a system of three to five pods takes 300 MiB to 1 GiB",
      fix: "end other programs, or those of coracle: coracle cluster stop",
    },
  loopback: ({ hasLoopback, platform }) =>
    !hasLoopback && {
      level: "fault",
      what: "programs can't listen on 127.0.0.1",
      means: "the embedded cluster can't start",
      fix: platform === "darwin" ? "sudo ifconfig lo0 127.0.0.1 up" : "sudo ip link set lo up",
    },
  addresses: ({ hasLoopbackRange, hasLoopback }) =>
    !hasLoopbackRange &&
    hasLoopback && {
      level: "warning",
      what: "the cluster has only 127.0.0.1, so addresses such as 127.10.0.1 are names for its ports",
      means:
        "all systems work. Programs that are not Node.js can't use these names, NetworkPolicies and partitions don't hold them back, and DNS faults can't be aimed at single pods",
      fix: "use the addresses that coracle status shows; for others: coracle address HOST:PORT, in pods coracle-port",
    },
  proc: ({ hasProc }) =>
    !hasProc && {
      level: "warning",
      what: "this machine has no /proc",
      means:
        "all systems work. The CPU and memory of pods are not measured (kubectl top, autoscalers, OOMKilled), processes that leave their container's process group are not paused or ended with it, and disk faults can't be aimed at single volumes",
      fix: "try these on Linux",
    },
  // With a single address, the cluster uses no namespaces anyway.
  namespaces: ({ hasNamespaces, isRestrictedByAppArmor, hasLoopbackRange, platform }) =>
    !hasNamespaces &&
    hasLoopbackRange &&
    platform === "linux" && {
      level: "warning",
      what: "this machine allows no user namespaces",
      means:
        "pods see this machine's folders, and paths of mounts are translated instead. Programs that are not Node.js get no network of their own, so partitions don't hold them back",
      fix: isRestrictedByAppArmor
        ? "sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0"
        : "sudo sysctl -w kernel.unprivileged_userns_clone=1 user.max_user_namespaces=10000",
    },
  ports: ({ takenPorts, platform }) =>
    takenPorts.map((port) => ({
      level: "warning" as const,
      what: `127.0.0.1:${port} is taken by another program`,
      means: "the system that has this port is reached at its own address only, which coracle status shows",
      fix: `find the program: ${platform === "linux" ? `ss -ltnp 'sport = :${port}'` : `lsof -nP -iTCP:${port} -sTCP:LISTEN`}`,
    })),
};
