/**
 * Certificate signing requests: records who created them, and checks that whoever approves or signs them has the
 * permission for their signer.
 */

import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { isObject } from "../../machinery/json.ts";
import { forbiddenObject } from "../../machinery/resources/errors.ts";
import type { ApiObject } from "../../machinery/types.ts";
import type { UserInfo } from "../auth/user.ts";
import type { ApiCall, ApiContext } from "../context.ts";

const isCsr = ({ group, plural }: ResourceDescriptor) =>
  group === "certificates.k8s.io" && plural === "certificatesigningrequests";

/** Sets the author of a new request, and ignores any author in its body. */
export function setCsrRequester(user: UserInfo, resource: ResourceDescriptor, body: ApiObject): void {
  if (!isCsr(resource) || !isObject(body.spec)) return;
  const { username, uid, groups, extra } = user;
  const { uid: _, extra: __, ...spec } = body.spec;
  body.spec = { ...spec, username, ...(uid && { uid }), groups: [...groups], ...(extra && { extra }) };
}

/** The permission on the request's signer that is needed to write each subresource. */
const verbsOnSigner: Readonly<Record<string, string>> = { approval: "approve", status: "sign" };

/** Throws Forbidden. */
export function checkSigner(
  { registry, rbac }: ApiContext,
  { info, user }: ApiCall,
  resource: ResourceDescriptor,
): void {
  const verb = verbsOnSigner[info.subresource];
  if (!isCsr(resource) || verb === undefined) return;
  const request = registry.get("certificatesigningrequests.certificates.k8s.io", "", info.name);
  const signer = request?.spec.signerName ?? "";
  const attributes = { verb, group: "certificates.k8s.io", resource: "signers", subresource: "", namespace: "" };
  const names = [signer, `${signer.split("/")[0]}/*`]; // RBAC can also grant all signers of a domain
  if (names.some((name) => rbac.decide(user, { ...attributes, name }).isAllowed)) return;
  throw forbiddenObject(
    resource,
    info.name,
    `user not permitted to ${verb} requests with signerName ${JSON.stringify(signer)}`,
  );
}
