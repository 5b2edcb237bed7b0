import { StatusError } from "../../machinery/errors.ts";
import type { ApiObject, Registry } from "../../machinery/types.ts";
import { type ResourceHandler, requireObject } from "../handler.ts";
import { parseBody, readBody } from "../http/body.ts";
import { refuseTable } from "../http/negotiate.ts";
import { sendJson } from "../http/respond.ts";

const MIN_EXPIRATION_SECONDS = 600;
const MAX_EXPIRATION_SECONDS = 2 ** 32;
const DEFAULT_EXPIRATION_SECONDS = 3600;
const API_VERSION = "authentication.k8s.io/v1";

/** Handles POST of a service account's `token`: issues a token for the account. */
export const serveTokenRequest: ResourceHandler = async (context, call, resource) => {
  const { request, response, info } = call;
  const account = requireObject(context, call, resource);
  refuseTable(request.headers.accept);
  const body = (await parseBody(
    await readBody(request),
    request.headers["content-type"],
    "TokenRequest",
  )) as ApiObject | null;
  const spec = body?.spec ?? {};
  const expirationSeconds = spec.expirationSeconds ?? DEFAULT_EXPIRATION_SECONDS;
  checkExpiration(expirationSeconds);
  const bound = spec.boundObjectRef;
  if (bound) checkBoundObject(context.registry, info.namespace, bound);
  const { token, expiresAt } = await context.tokens.issueToken({
    namespace: info.namespace,
    serviceAccount: info.name,
    audiences: spec.audiences ?? [],
    expirationSeconds,
    ...(bound && { pod: bound.name }),
  });
  sendJson(response, 201, {
    kind: "TokenRequest",
    apiVersion: API_VERSION,
    metadata: { name: info.name, namespace: info.namespace, creationTimestamp: account.metadata.creationTimestamp },
    spec: { audiences: spec.audiences ?? [context.tokens.issuer], expirationSeconds, boundObjectRef: bound ?? null },
    status: { token, expirationTimestamp: expiresAt },
  });
};

/** An ignored reference would give a token that outlives the object with which its owner means to revoke it. */
function checkBoundObject(registry: Registry, namespace: string, { kind, name, uid }: ApiObject): void {
  if (kind !== "Pod" || !name)
    throw new StatusError("BadRequest", "spec.boundObjectRef must name a Pod: this cluster binds tokens only to pods");
  const pod = registry.get("pods", namespace, name);
  if (pod && uid && uid !== pod.metadata.uid)
    throw new StatusError(
      "Conflict",
      `spec.boundObjectRef.uid is not that of pod "${name}", which may have been replaced`,
    );
}

function checkExpiration(seconds: number): void {
  if (seconds >= MIN_EXPIRATION_SECONDS && seconds <= MAX_EXPIRATION_SECONDS) return;
  const why =
    seconds < MIN_EXPIRATION_SECONDS
      ? "may not specify a duration less than 10 minutes"
      : "may not specify a duration larger than 2^32 seconds";
  const field = "spec.expirationSeconds";
  const message = `Invalid value: ${seconds}: ${why}`;
  throw new StatusError("Invalid", `TokenRequest.authentication.k8s.io "" is invalid: ${field}: ${message}`, {
    group: "authentication.k8s.io",
    kind: "TokenRequest",
    causes: [{ reason: "FieldValueInvalid", message, field }],
  });
}
