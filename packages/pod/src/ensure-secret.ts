/**
 * Random values that all pods of a system share, without any action by its user. The first pod that finds one missing
 * makes it, and writes it into the Secret that the manifests create.
 *
 * The manifest must not name the keys that are filled in: `kubectl apply` then leaves them alone, however often it
 * runs. The pod needs `get` and `update` on this one Secret (`resourceNames`).
 */
import { isKubeError, type KubeClient, KubeError, resources } from "@coracle/kube";
import { PodError } from "./errors.ts";

export interface EnsureSecretOptions {
  readonly kube: Pick<KubeClient, "get" | "replace">;
  /** Name of the Secret. */
  readonly name: string;
  /** Default: the client's. */
  readonly namespace?: string;
  /** For each key that the Secret must have, a function that makes its value. */
  readonly make: Readonly<Record<string, () => string>>;
  /** Whether an existing value counts as missing, such as a published default. An empty value always does. */
  readonly isUnset?: (value: string, key: string) => boolean;
  readonly signal?: AbortSignal;
}

/** A pod that loses the race to write finds the values at its next read, so more conflicts mean another problem. */
const MAX_ATTEMPTS = 10;

/**
 * Resolves with the Secret's values for all keys of `make`, which are the same in every pod. Missing values are first
 * written by a versioned PUT. Rejects with PodError `config` if there is no such Secret, or if the pod may not read and
 * fill it; with KubeError if the API can't be reached.
 */
export async function ensureSecret(options: EnsureSecretOptions): Promise<Readonly<Record<string, string>>> {
  const { kube, name, namespace, make, isUnset = () => false, signal } = options;
  const requestOptions = { ...(namespace !== undefined && { namespace }), ...(signal && { signal }) };
  const keys = Object.keys(make);
  for (let attempt = 1; ; attempt++) {
    try {
      const secret = await kube.get(resources.secrets, name, requestOptions);
      const found = new Map(keys.map((key) => [key, Buffer.from(secret.data?.[key] ?? "", "base64").toString("utf8")]));
      const missing = keys.filter((key) => !found.get(key) || isUnset(found.get(key) ?? "", key));
      if (missing.length === 0) return Object.fromEntries(found);
      for (const key of missing) found.set(key, make[key]?.() ?? "");
      const generated = missing.map((key) => [key, Buffer.from(found.get(key) ?? "").toString("base64")]);
      await kube.replace(
        resources.secrets,
        { ...secret, data: { ...secret.data, ...Object.fromEntries(generated) } },
        requestOptions,
      );
      return Object.fromEntries(found);
    } catch (error) {
      if (!isKubeError(error, "conflict") || attempt === MAX_ATTEMPTS) throw withAdvice(error, name, keys);
    }
  }
}

const advice: Readonly<Partial<Record<KubeError["code"], string>>> = {
  "not-found": "apply the system's manifests, which bring it along",
  forbidden: "apply the system's manifests, whose Role lets this pod get and update it",
  invalid: "it can't be changed: set these values yourself",
};

function withAdvice(error: unknown, name: string, keys: readonly string[]): unknown {
  const whatToDo = error instanceof KubeError ? advice[error.code] : undefined;
  if (whatToDo === undefined) return error;
  const problem = `the Secret ${name} can't be filled with ${keys.join(", ")}`;
  return new PodError("config", `${problem}: ${whatToDo}`, { cause: error });
}
