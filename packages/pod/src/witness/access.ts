/** Reads and writes the ConfigMap that is a store's witness. RBAC: `get` and `update` on that one object. */
import { connectKube, isInCluster, isKubeError, type KubeClient, resources } from "@coracle/kube";
import type { ConfigMap } from "kubernetes-types/core/v1.js";

export interface WitnessAccess {
  readonly name: string;
  read(): Promise<ConfigMap>;
  /** Rejects with KubeError `conflict` if the object has changed since it was read. */
  replace(object: ConfigMap): Promise<unknown>;
  close(): void;
}

const TIMEOUT_MS = 3000;

/** The annotation whose value, the id of a history, is an operator's consent to give that history up. */
export const consentAnnotation = (record: string): string => `accept-loss.coracle.dev/${record}`;

/** Whether the pod has no witness: no token, no rights or no object. After other errors it may have one. */
export const isAbsence = (error: unknown): boolean =>
  isKubeError(error) && ["config", "unauthorized", "forbidden", "not-found"].includes(error.code);

/** Undefined without a name, or outside Kubernetes. Connects at the first call that finds a token. */
export function kubeWitness(name: string | undefined, env = process.env): WitnessAccess | undefined {
  if (!name || !isInCluster(env)) return undefined;
  let connecting: Promise<KubeClient> | undefined;
  const connect = (): Promise<KubeClient> => {
    connecting ??= connectKube({ env }).catch((error: unknown) => {
      connecting = undefined;
      throw error;
    });
    return connecting;
  };
  return {
    name,
    read: async () => (await connect()).get(resources.configMaps, name, { timeoutMs: TIMEOUT_MS }),
    replace: async (object) => (await connect()).replace(resources.configMaps, object, { timeoutMs: TIMEOUT_MS }),
    close: () => void connecting?.then((kube) => kube.close()).catch(() => undefined),
  };
}
