/** Parses the body of a PATCH request: JSON patch, merge patch, strategic merge patch or server-side apply. */
import { lookup } from "@coracle/base";
import type { PatchType } from "../../machinery/api-registry.ts";
import { StatusError } from "../../machinery/errors.ts";
import { isObject } from "../../machinery/json.ts";
import { parseJsonText } from "../../machinery/json-text.ts";
import { mediaType, parseYaml, unsupportedMediaType } from "./body.ts";
import { invalidOption } from "./options.ts";
import { isTrue } from "./request-info.ts";

const patchTypes: Readonly<Record<string, PatchType>> = {
  "application/json-patch+json": "json",
  "application/merge-patch+json": "merge",
  "application/strategic-merge-patch+json": "strategic",
  "application/apply-patch+yaml": "apply",
};

export interface Patch {
  readonly type: PatchType;
  readonly body: unknown;
}

/**
 * Parses a patch by its content type. Rejects with UnsupportedMediaType or BadRequest, or with Invalid if the options
 * don't fit the patch type.
 */
export async function parsePatch(
  bytes: Buffer,
  contentType: string | undefined,
  query: URLSearchParams,
): Promise<Patch> {
  const name = mediaType(contentType);
  const type = lookup(patchTypes, name);
  if (type === undefined) throw unsupportedMediaType(name, Object.keys(patchTypes));
  checkOptions(type, query);
  return { type, body: type === "apply" ? await parseConfig(bytes) : parseJson(type, bytes) };
}

function checkOptions(type: PatchType, query: URLSearchParams): void {
  if (type === "apply" && !query.get("fieldManager")) {
    throw invalidOption("PatchOptions", "fieldManager", "Required value", "is required for apply patch");
  }
  if (type !== "apply" && isTrue(query.get("force"))) {
    throw invalidOption("PatchOptions", "force", "Forbidden", "may not be specified for non-apply patch");
  }
}

async function parseConfig(bytes: Buffer): Promise<unknown> {
  const config = await parseYaml(bytes, "the applied object");
  if (!isObject(config)) throw new StatusError("BadRequest", "an applied configuration is an object");
  return config;
}

/** The errors are those of Go's decoder. Kubernetes adds nothing to them for a strategic merge patch. */
function parseJson(type: Exclude<PatchType, "apply">, bytes: Buffer): unknown {
  const refuse = (why: string) =>
    new StatusError("BadRequest", type === "strategic" ? why : `error decoding patch: ${why}`);
  const body = parsed(bytes, refuse);
  if (type === "json" ? Array.isArray(body) : isObject(body)) return body;
  const wanted = type === "json" ? "[]handlers.jsonPatchOp" : "map[string]interface {}";
  throw refuse(`json: cannot unmarshal ${goKind(body)} into Go value of type ${wanted}`);
}

function parsed(bytes: Buffer, refuse: (why: string) => StatusError): unknown {
  try {
    return parseJsonText(bytes);
  } catch (error) {
    throw refuse((error as Error).message);
  }
}

function goKind(value: unknown): string {
  if (Array.isArray(value)) return "array";
  return typeof value === "boolean" ? "bool" : typeof value;
}
