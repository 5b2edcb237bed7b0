/** In-cluster configuration: how a pod reaches the Kubernetes API server with its service account. */

import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { joinHostPort } from "@coracle/base/address";
import { KubeError } from "../errors.ts";
import { tokenFileCredentials } from "./credentials.ts";
import { followFile } from "./followed-file.ts";
import type { KubeConnection } from "./types.ts";

/**
 * Where Kubernetes mounts a pod's credentials (https://kubernetes.io/docs/tasks/run-application/access-api-from-pod/).
 */
const SERVICE_ACCOUNT_DIR = "/var/run/secrets/kubernetes.io/serviceaccount";

type Env = Readonly<Record<string, string | undefined>>;

export const isInCluster = (env: Env): boolean => Boolean(env.KUBERNETES_SERVICE_HOST && env.KUBERNETES_SERVICE_PORT);

/** A pod's connection: the address from the environment; the token, CA and namespace from the mounted folder. */
export async function inCluster(env: Env = process.env, dir = SERVICE_ACCOUNT_DIR): Promise<KubeConnection> {
  if (!isInCluster(env)) {
    throw new KubeError("config", "not in a pod: KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set");
  }
  const host = env.KUBERNETES_SERVICE_HOST ?? "";
  const caFile = followFile(join(dir, "ca.crt"), "the cluster's CA");
  const ca = await caFile.read().catch((cause: unknown) => {
    throw new KubeError("config", `${join(dir, "ca.crt")} can't be read: is the service-account token mounted?`, {
      cause,
    });
  });
  const namespace = await readFile(join(dir, "namespace"), "utf8").catch(() => "");
  return {
    server: `https://${joinHostPort(host, env.KUBERNETES_SERVICE_PORT ?? "")}`,
    namespace: env.POD_NAMESPACE || env.NAMESPACE || namespace.trim() || "default",
    tls: { ca, currentCa: () => caFile.read() },
    credentials: tokenFileCredentials(join(dir, "token")),
  };
}
