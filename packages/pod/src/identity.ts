/** A pod's name, namespace, IP address and StatefulSet ordinal, read from its environment. */
import { randomUUID } from "node:crypto";
import { hostname } from "node:os";

export interface PodIdentity {
  /** `POD_NAME`; the host name outside Kubernetes. */
  readonly name: string;
  /** `POD_NAMESPACE`, else `NAMESPACE`, else "default". */
  readonly namespace: string;
  /** `POD_IP`, if set. */
  readonly ip: string | undefined;
  /** The number at the end of a StatefulSet pod's name. */
  readonly ordinal: number | undefined;
  /** The pod's name without the ordinal. */
  readonly set: string | undefined;
  /**
   * New for every call, so call `podIdentity` once per process. Tells apart two processes with the same pod name.
   * Begins with `POD_UID/` if that is set.
   */
  readonly incarnation: string;
  /** Whether this process runs inside Kubernetes. */
  readonly inKubernetes: boolean;
}

/** Reads this pod's identity from the environment variables that its manifest sets. */
export function podIdentity(env: Readonly<Record<string, string | undefined>> = process.env): PodIdentity {
  const name = env.POD_NAME || env.HOSTNAME || hostname();
  const numbered = /^(.+)-(\d{1,9})$/.exec(name);
  return {
    name,
    namespace: env.POD_NAMESPACE || env.NAMESPACE || "default",
    ip: env.POD_IP || undefined,
    ordinal: numbered ? Number(numbered[2]) : undefined,
    set: numbered?.[1],
    incarnation: env.POD_UID ? `${env.POD_UID}/${randomUUID()}` : randomUUID(),
    inKubernetes: Boolean(env.KUBERNETES_SERVICE_HOST),
  };
}
