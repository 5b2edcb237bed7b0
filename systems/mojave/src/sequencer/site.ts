/** Where this sequencer runs. It comes from the pod, so a copy of the disk does not have it. */
import { INSTALLATION_VARIABLE } from "@coracle/kube";
import { podIdentity } from "@coracle/pod";
import type { Site } from "../settlement/authority.ts";
import { LEASE } from "./environment.ts";

/** Undefined outside Kubernetes. */
export function currentSite(): Site | undefined {
  const { env } = process;
  const { inKubernetes, namespace, name: pod } = podIdentity();
  const [lease, installation] = [env.LEASE_NAME || LEASE, env[INSTALLATION_VARIABLE] || undefined];
  return inKubernetes ? { namespace, lease, pod, installation } : undefined;
}
