/**
 * Fills Secrets of the type `kubernetes.io/service-account-token`, and deletes them with their service account
 * (https://kubernetes.io/docs/reference/access-authn-authz/service-accounts-admin/#token-controller).
 */
import type { Secret } from "kubernetes-types/core/v1.js";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { keyOf, type ObjectKey, watch } from "../harness/watch.ts";

const NAME = "kubernetes.io/service-account.name";
const UID = "kubernetes.io/service-account.uid";
/** Such a token does not expire. */
const LIFETIME_SECONDS = 2 ** 32;

const isTokenSecret = ({ type }: Secret): boolean => type === "kubernetes.io/service-account-token";
const base64 = (text: string): string => Buffer.from(text).toString("base64");

export function tokenSecretController({ registry, caPem, issueToken }: ControllerContext): Controller {
  async function reconcile({ namespace, name }: ObjectKey): Promise<undefined> {
    const secret = registry.get("secrets", namespace, name);
    if (!issueToken || !secret || !isTokenSecret(secret)) return undefined;
    const { [NAME]: serviceAccount = "", [UID]: issuedFor } = secret.metadata.annotations ?? {};
    const uid = registry.get("serviceaccounts", namespace, serviceAccount)?.metadata.uid;
    if (uid === undefined || (issuedFor ?? uid) !== uid) await registry.delete("secrets", namespace, name);
    else if (!secret.data?.token) {
      const { token } = await issueToken({ namespace, serviceAccount, expirationSeconds: LIFETIME_SECONDS });
      await registry.modify("secrets", namespace, name, (draft) => {
        draft.metadata = { ...draft.metadata, annotations: { ...draft.metadata?.annotations, [UID]: uid } };
        // As in Kubernetes, a Secret that is restored into another namespace goes on naming the original's.
        const named = draft.data?.namespace || base64(namespace);
        draft.data = { ...draft.data, token: base64(token), "ca.crt": base64(caPem), namespace: named };
      });
    }
    return undefined;
  }

  return {
    name: "token-controller",
    watches: [
      watch("secrets", ({ object }) => (isTokenSecret(object) ? [keyOf(object)] : [])),
      watch("serviceaccounts", ({ object }) =>
        registry
          .list("secrets", { namespace: object.metadata.namespace ?? "" })
          .filter(isTokenSecret)
          .map(keyOf),
      ),
    ],
    reconcile,
  };
}
