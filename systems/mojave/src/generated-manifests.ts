/**
 * Objects that differ in each installation, so that no manifest can contain them: the password for the Bitcoin node's
 * JSON-RPC.
 */
import { randomBytes } from "node:crypto";

interface Made {
  readonly apiVersion: "v1";
  readonly kind: "Namespace" | "Secret";
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly stringData?: Readonly<Record<string, string>>;
}

const NAMESPACE = "1sixtech";

/**
 * `coracle up` creates only objects that the cluster does not have yet. So generating a new password each time does no
 * harm.
 */
export const makeObjects = async (): Promise<readonly Made[]> => [
  { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } },
  {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "bitcoin-rpc", namespace: NAMESPACE },
    stringData: { password: randomBytes(32).toString("hex") },
  },
];
