/** Serves token reviews and access reviews as resources of the API. */
import { StatusError } from "../../machinery/errors.ts";
import { isObject } from "../../machinery/json.ts";
import type { ApiObject } from "../../machinery/types.ts";
import {
  localSubjectAccessReview,
  type Review,
  selfSubjectAccessReview,
  selfSubjectReview,
  selfSubjectRulesReview,
  subjectAccessReview,
  tokenReview,
} from "../auth/reviews.ts";
import type { VirtualResource } from "../handler.ts";
import { parseBody, readBody } from "../http/body.ts";
import { methodNotAllowed } from "../http/errors.ts";
import { refuseTable } from "../http/negotiate.ts";
import { sendJson } from "../http/respond.ts";

const authorization = { group: "authorization.k8s.io", version: "v1" };
const authentication = { group: "authentication.k8s.io", version: "v1" };

interface ReviewResource {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly namespaced?: true;
  readonly review: Review;
}

const rows: readonly ReviewResource[] = [
  { ...authentication, kind: "SelfSubjectReview", review: selfSubjectReview },
  { ...authentication, kind: "TokenReview", review: tokenReview },
  { ...authorization, kind: "LocalSubjectAccessReview", namespaced: true, review: localSubjectAccessReview },
  { ...authorization, kind: "SelfSubjectAccessReview", review: selfSubjectAccessReview },
  { ...authorization, kind: "SelfSubjectRulesReview", review: selfSubjectRulesReview },
  { ...authorization, kind: "SubjectAccessReview", review: subjectAccessReview },
];

/** Kinds that can only be created. They are answered at once and not stored. */
export const reviewResources: readonly VirtualResource[] = rows.map(({ group, version, kind, namespaced, review }) => ({
  group,
  version,
  kind,
  plural: `${kind.toLowerCase()}s`,
  singular: kind.toLowerCase(),
  namespaced: namespaced === true,
  shortNames: [],
  categories: [],
  verbs: ["create"],
  subresources: [],
  async serve({ rbac, tokens }, { request, response, user, info }) {
    if (info.name !== "") throw methodNotAllowed();
    refuseTable(request.headers.accept);
    const body = await parseBody(await readBody(request), request.headers["content-type"], kind);
    if (!isObject(body))
      throw new StatusError("BadRequest", `the object provided is unrecognized (must be of type ${kind})`);
    const { metadata, ...rest } = body as ApiObject;
    const object = {
      ...rest,
      kind,
      apiVersion: `${group}/${version}`,
      metadata: { creationTimestamp: null, ...metadata },
    };
    sendJson(response, 201, review({ rbac, tokens, user, namespace: info.namespace }, object as ApiObject));
  },
}));
