/** Parses and checks the AdmissionReview with which a webhook responds. Pure. */
import { ForeignStatusError, StatusError } from "../errors.ts";
import { isObject, type JsonObject, jsonClone } from "../json.ts";
import { parseJsonText } from "../json-text.ts";
import { applyJsonPatch } from "../patch/json-patch.ts";
import type { ApiObject } from "../types.ts";

export interface AdmissionResponse {
  readonly warnings: readonly string[];
  /** Undefined if the webhook does not change the object. */
  readonly object: ApiObject | undefined;
}

/** The versions of AdmissionReview, in the order of preference. */
const versions = ["v1", "v1beta1"];

export const reviewOf = (request: JsonObject, accepted: readonly string[]): ApiObject => ({
  apiVersion: `admission.k8s.io/${versions.find((version) => accepted.includes(version)) ?? "v1"}`,
  kind: "AdmissionReview",
  request,
});

/** Throws InternalError if the answer has no response to this review. */
export function responseTo(hook: string, review: ApiObject, { response }: ApiObject): JsonObject {
  if (!isObject(response)) throw invalidResponse(hook, "webhook response was absent");
  if (response.uid !== review.request.uid)
    throw invalidResponse(
      hook,
      `expected response.uid=${JSON.stringify(review.request.uid)}, got ${JSON.stringify(response.uid ?? "")}`,
    );
  return response;
}

/** Throws the webhook's refusal, or InternalError if its patch is invalid. */
export function readAdmissionResponse(hook: string, response: JsonObject, subject?: ApiObject): AdmissionResponse {
  if (response.allowed !== true) throw denied(hook, isObject(response.status) ? response.status : {});
  const warnings = Array.isArray(response.warnings) ? response.warnings.map(String) : [];
  return {
    warnings,
    object: subject && typeof response.patch === "string" ? patched(hook, subject, response) : undefined,
  };
}

function patched(hook: string, subject: ApiObject, { patch, patchType }: ApiObject): ApiObject {
  if (patchType !== "JSONPatch")
    throw invalidResponse(hook, `unsupported patch type ${JSON.stringify(patchType ?? "")}`);
  try {
    const operations = parseJsonText(Buffer.from(patch, "base64"));
    return applyJsonPatch(jsonClone(subject), operations) as ApiObject;
  } catch (error) {
    throw invalidResponse(hook, `its patch does not apply: ${(error as Error).message}`);
  }
}

const invalidResponse = (hook: string, why: string) =>
  new StatusError("InternalError", `received invalid webhook response: webhook ${JSON.stringify(hook)}: ${why}`);

const MIN_DENIAL_CODE = 400;

function denied(hook: string, { code, reason = "", message = "", details }: ApiObject): StatusError {
  const why = message || reason;
  const prefix = `admission webhook ${JSON.stringify(hook)} denied the request`;
  return new ForeignStatusError({
    code: Math.max(Number(code) || 0, MIN_DENIAL_CODE),
    reason,
    message: why ? `${prefix}: ${why}` : `${prefix} without explanation`,
    details,
  });
}
