/**
 * Checks that a NetworkPolicy is in force. Every API server accepts one, also if the network ignores it. The drill's own
 * clients can't tell, because traffic from the node always passes. So another pod, the probe, connects to a pod that
 * is to be cut off: this must work before the cut, and fail after it.
 */
import { isPodReady, mainContainerName, nameOf, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { DrillContext } from "../context.ts";
import { DrillError, isDrillError } from "../errors.ts";
import { waitUntilNone } from "../wait.ts";

export type ProbeContext = Pick<DrillContext, "kube" | "namespace" | "exec">;

const MAX_PROBE_PODS = 5;
/** How long a network plug-in may take to enforce a new policy. */
const ENFORCE_TIMEOUT_MS = 15_000;
const POLL_MS = 250;

const NODE_SCRIPT = `const end = (word) => { console.log(word); process.exit(); };
net.connect(process.argv[2], process.argv[1], () => end("open")).on("error", () => end("shut"));
setTimeout(end, 2000, "shut");`;

/** Takes a host and a port, and prints `open` or `shut`. Prints neither if the image has no program to try with. */
const CONNECT_SCRIPT = `if command -v node >/dev/null; then exec node -e '${NODE_SCRIPT}' "$1" "$2"
elif command -v bash >/dev/null && command -v timeout >/dev/null; then timeout 2 bash -c ': <"/dev/tcp/$0/$1"' "$1" "$2"
elif command -v nc >/dev/null; then nc -z -w 2 "$1" "$2"
else exit 127; fi 2>/dev/null && echo open || echo shut`;

export interface PartitionProbe {
  /** Resolves once the probe can't connect any more. Rejects with `impossible` if it still can after that time. */
  confirmCut(timeoutMs?: number): Promise<void>;
}

/** Finds a pod that can connect to the first of the named ones. Rejects with `impossible` if there is none. */
export async function findPartitionProbe(context: ProbeContext, names: readonly string[]): Promise<PartitionProbe> {
  const pods = (await context.kube.list(resources.pods, { namespace: context.namespace })).items;
  const target = pods.find((pod) => nameOf(pod) === names[0]);
  const ports = (target?.spec?.containers ?? []).flatMap(({ ports = [] }) => ports);
  for (const from of candidates(pods, names, target))
    for (const { containerPort } of ports) {
      const connect = () => connectFrom(context, from, target?.status?.podIP ?? "", containerPort);
      if ((await connect()) === "open") return probeOf(connect, `${nameOf(from)} still connects to ${names[0]}`);
    }
  throw new DrillError(
    "impossible",
    `the cut can't be checked, because no other pod could connect to ${names[0]} before it. ` +
      "Declare the pods' ports, and use an image with a shell and node, bash or nc",
  );
}

/** Pods of the target's own workload come first: existing policies are most likely to let those in. */
function candidates(pods: readonly Pod[], names: readonly string[], target: Pod | undefined): Pod[] {
  const ownerOf = (pod: Pod | undefined) => pod?.metadata?.ownerReferences?.[0]?.uid;
  const rank = (pod: Pod): number => (ownerOf(pod) === ownerOf(target) ? 0 : 1);
  return pods
    .filter((pod) => !names.includes(nameOf(pod)) && isPodReady(pod) && !pod.spec?.hostNetwork)
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, MAX_PROBE_PODS);
}

/** Resolves with `open`, `shut`, or anything else if the attempt could not be made. */
function connectFrom({ exec }: ProbeContext, from: Pod, host: string, port: number): Promise<string> {
  const command = ["sh", "-c", CONNECT_SCRIPT, "sh", host, String(port)];
  return exec(nameOf(from), mainContainerName(from), command).then(
    ({ output }) => output.trim(),
    () => "",
  );
}

const probeOf = (connect: () => Promise<string>, stillOpen: string): PartitionProbe => ({
  async confirmCut(timeoutMs = ENFORCE_TIMEOUT_MS) {
    let last = "";
    const missing = async (): Promise<string | undefined> => {
      last = await connect();
      return last === "shut" ? undefined : "the cut";
    };
    await waitUntilNone(missing, { timeoutMs, pollMs: POLL_MS }).catch((error: unknown) => {
      if (!isDrillError(error, "not-settled")) throw error;
      throw new DrillError(
        "impossible",
        last === "open"
          ? `${stillOpen}, although a NetworkPolicy forbids it. Install a network plug-in that enforces policies, such as Calico or Cilium`
          : "the cut can't be checked, because the pod that tried to connect no longer runs commands. Try again",
      );
    });
  },
});
