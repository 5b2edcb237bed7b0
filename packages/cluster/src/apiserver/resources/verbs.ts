/** The handlers of the API verbs that all resources share, such as get, list, create and delete. */

import type { PageOptions, PatchType, RequestOptions, WriteResult } from "../../machinery/api-registry.ts";
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { ignoreNotFound, isStatus, StatusError } from "../../machinery/errors.ts";
import { isObject } from "../../machinery/json.ts";
import { duplicateFields } from "../../machinery/json-error.ts";
import { apiVersionOf, keyOfResource } from "../../machinery/resources/resource-info.ts";
import type { ApiObject, DeleteOptions, StoredObject } from "../../machinery/types.ts";
import { whenConverted } from "../../machinery/versions/unconverted.ts";
import { checkEscalation, RBAC_GROUP } from "../auth/escalation.ts";
import type { ApiCall, ApiContext } from "../context.ts";
import { type ResourceHandler, requireObject } from "../handler.ts";
import { mediaType, parseBody, readBody } from "../http/body.ts";
import { methodNotAllowed } from "../http/errors.ts";
import { deleteOptions, listOptions, writeOptions } from "../http/options.ts";
import { parsePatch } from "../http/patch.ts";
import { addWarnings, sendBytes, sendJson, sendLarge } from "../http/respond.ts";
import { kindPrefix, listBytes } from "../http/serialize.ts";
import { checkSigner, setCsrRequester } from "./csr-requester.ts";
import { listMetadataOf, responseFormatOf, sendObject } from "./response-formats.ts";
import { serveWatch } from "./watch.ts";

export const resourceVerbs: Readonly<Record<string, ResourceHandler>> = {
  get,
  list,
  watch,
  create,
  update,
  patch,
  delete: remove,
  deletecollection: removeCollection,
};

function get(context: ApiContext, call: ApiCall, resource: ResourceDescriptor): void {
  sendObject(context, call, resource, 200, requireObject(context, call, resource));
}

async function list(context: ApiContext, call: ApiCall, resource: ResourceDescriptor): Promise<void> {
  const { info, request, response } = call;
  const format = responseFormatOf(context, request, info.query, resource);
  const listing = pageOptions(info.query, info.namespace, resource);
  const page = await whenConverted(() => context.registry.page(resource, listing));
  const metadata = listMetadataOf(page);
  if (format !== undefined) return sendJson(response, 200, format.list(page.items, metadata));
  const head = { kind: `${resource.kind}List`, apiVersion: apiVersionOf(resource), metadata };
  await sendLarge(request, response, listBytes(context.registry, head, page.items, impliedKind(resource)));
}

/** In lists, items of custom kinds have a kind and apiVersion; those of built-in kinds do not. */
const impliedKind = (resource: ResourceDescriptor): Buffer | undefined =>
  resource.isCustom ? undefined : kindPrefix(apiVersionOf(resource), resource.kind);

const pageOptions = (query: URLSearchParams, namespace: string, resource: ResourceDescriptor): PageOptions =>
  listOptions(query, resource.namespaced ? namespace : "");

function watch(context: ApiContext, call: ApiCall, resource: ResourceDescriptor): void {
  const format = responseFormatOf(context, call.request, call.info.query, resource);
  serveWatch(context, call, resource, format?.events());
}

async function create(context: ApiContext, call: ApiCall, resource: ResourceDescriptor): Promise<void> {
  const { info } = call;
  if (info.name !== "") throw methodNotAllowed();
  const options = writeOptions(call, "CreateOptions");
  const { body, duplicates } = await readObject(call, resource, options);
  refuseEscalation(context, call, resource, body);
  setCsrRequester(call.user, resource, body);
  const result = await context.registry.post(resource, info.namespace, body, { ...options, duplicates });
  sendResult(context, call, resource, result);
}

async function update(context: ApiContext, call: ApiCall, resource: ResourceDescriptor): Promise<void> {
  const { info } = call;
  const options = subresourceWriteOptionsOf(call, "UpdateOptions");
  checkSigner(context, call, resource);
  const { body, duplicates } = await readObject(call, resource, options);
  refuseEscalation(context, call, resource, body);
  const namespace = resource.namespaced ? info.namespace : "";
  const result = await context.registry.put(resource, namespace, info.name, body, { ...options, duplicates });
  sendResult(context, call, resource, result);
}

async function patch(context: ApiContext, call: ApiCall, resource: ResourceDescriptor): Promise<void> {
  const { info, request } = call;
  const options = subresourceWriteOptionsOf(call, "PatchOptions");
  checkSigner(context, call, resource);
  const bytes = await readBody(request);
  const { type, body } = await parsePatch(bytes, request.headers["content-type"], info.query);
  const namespace = resource.namespaced ? info.namespace : "";
  const write = (patchBody: unknown, more: RequestOptions = {}): Promise<WriteResult> =>
    context.registry.patch(resource, namespace, info.name, type, patchBody, { ...options, ...more });
  if (resource.group !== RBAC_GROUP || options.dryRun) return sendResult(context, call, resource, await write(body));
  // The result of a patch depends on the object, so write only if that is unchanged since the escalation check.
  for (let triesLeft = 5; ; triesLeft--) {
    const checkedVersion = context.registry.get(keyOfResource(resource), namespace, info.name)?.metadata
      .resourceVersion;
    refuseEscalation(context, call, resource, (await write(body, { dryRun: true })).object);
    try {
      return sendResult(
        context,
        call,
        resource,
        await write(checkedVersion ? withVersionPrecondition(type, body, checkedVersion) : body),
      );
    } catch (error) {
      if (triesLeft === 0 || !isStatus(error, "Conflict") || hasVersion(body)) throw error;
    }
  }
}

const hasVersion = (body: unknown): boolean =>
  isObject(body) && (body as ApiObject).metadata?.resourceVersion !== undefined;

/** Adds `resourceVersion` to the patch, so that it fails with Conflict if the object has changed. */
function withVersionPrecondition(type: PatchType, body: unknown, resourceVersion: string): unknown {
  if (type === "json")
    return [...(body as unknown[]), { op: "replace", path: "/metadata/resourceVersion", value: resourceVersion }];
  const patch = body as ApiObject;
  return { ...patch, metadata: { resourceVersion, ...patch.metadata } };
}

function subresourceWriteOptionsOf(call: ApiCall, kind: string): RequestOptions {
  const { subresource } = call.info;
  const options = writeOptions(call, kind);
  return subresource === "" ? options : { ...options, subresource };
}

/** Looks for fields that occur twice only if the request asks for field validation, since this takes time. */
async function readObject({ request }: ApiCall, { kind }: ResourceDescriptor, { fieldValidation }: RequestOptions) {
  const type = request.headers["content-type"];
  const bytes = await readBody(request);
  const body = await parseBody(bytes, type, kind);
  if (!isObject(body))
    throw new StatusError("BadRequest", `the object provided is unrecognized (must be of type ${kind})`);
  const isJson = type === undefined || mediaType(type) === "application/json";
  const isChecked = isJson && (fieldValidation === "Strict" || fieldValidation === "Warn");
  return { body: body as ApiObject, duplicates: isChecked ? duplicateFields(bytes.toString("utf8")) : [] };
}

/** Throws Forbidden if the object would grant permissions that the user does not have. */
function refuseEscalation(
  { rbac, registry }: ApiContext,
  { info, user }: ApiCall,
  resource: ResourceDescriptor,
  object: ApiObject,
): void {
  if (resource.group !== RBAC_GROUP) return;
  const name = info.name || object.metadata?.name || "";
  const namespace = resource.namespaced ? info.namespace : "";
  const old = registry.get(keyOfResource(resource), namespace, name);
  checkEscalation(rbac, user, { group: resource.group, resource: resource.plural, namespace, name }, object, old);
}

function sendResult(context: ApiContext, call: ApiCall, resource: ResourceDescriptor, result: WriteResult): void {
  addWarnings(call.response, result.warnings);
  sendObject(context, call, resource, result.created ? 201 : 200, result.object);
}

/** Kinds whose deletion returns the object even if it is gone. Others return a Status. */
const answersWithObject = new Set([
  "pods",
  "persistentvolumes",
  "persistentvolumeclaims",
  "services",
  "serviceaccounts",
]);

async function remove(context: ApiContext, call: ApiCall, resource: ResourceDescriptor): Promise<void> {
  const { info, response } = call;
  const options = await readDeleteOptions(call);
  const namespace = resource.namespaced ? info.namespace : "";
  const { object, gone } = await context.registry.remove(resource, namespace, info.name, options);
  if (!gone || answersWithObject.has(keyOfResource(resource))) sendBytes(response, 200, context.registry.json(object));
  else sendJson(response, 200, deletionStatus(resource, object));
}

async function readDeleteOptions({
  info,
  request,
  user,
}: ApiCall): Promise<DeleteOptions & Pick<RequestOptions, "user">> {
  const bytes = await readBody(request);
  const body =
    bytes.length === 0 ? undefined : await parseBody(bytes, request.headers["content-type"], "DeleteOptions");
  return { ...deleteOptions(info.query, body), user };
}

function deletionStatus({ plural, group }: ResourceDescriptor, object: StoredObject) {
  const { name, uid } = object.metadata;
  const details = { name, ...(group !== "" && { group }), kind: plural, uid };
  return { kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", details };
}

async function removeCollection(context: ApiContext, call: ApiCall, resource: ResourceDescriptor): Promise<void> {
  const { info, request, response } = call;
  const options = await readDeleteOptions(call);
  const listing = pageOptions(info.query, info.namespace, resource);
  const page = await whenConverted(() => context.registry.page(resource, listing));
  const removed: StoredObject[] = [];
  for (const { metadata } of page.items) {
    const result = await context.registry
      .remove(resource, metadata.namespace ?? "", metadata.name, options)
      .catch(ignoreNotFound);
    if (result !== undefined) removed.push(result.object);
  }
  const metadata = { resourceVersion: context.registry.resourceVersion };
  const head = { kind: `${resource.kind}List`, apiVersion: apiVersionOf(resource), metadata };
  await sendLarge(request, response, listBytes(context.registry, head, removed));
}
