/** Serves a kind in a second API version, converting on each read and write. Tables show the stored version. */

import type { WriteResult } from "../../machinery/api-registry.ts";
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { isStatus } from "../../machinery/errors.ts";
import { isObject } from "../../machinery/json.ts";
import { type PlainPatchType, patched } from "../../machinery/patch/patch.ts";
import { badRequest } from "../../machinery/resources/errors.ts";
import { keyOfResource, type ResourceInfo } from "../../machinery/resources/resource-info.ts";
import type { ApiObject, StoredObject } from "../../machinery/types.ts";
import { type ResourceHandler, requireObject, type VirtualResource } from "../handler.ts";
import { parseBody, readBody } from "../http/body.ts";
import { noSuchRoute } from "../http/errors.ts";
import { listOptions, writeOptions } from "../http/options.ts";
import { parsePatch } from "../http/patch.ts";
import { addWarnings, sendJson } from "../http/respond.ts";
import { listMetadataOf, responseFormatOf } from "./response-formats.ts";
import { resourceVerbs } from "./verbs.ts";
import { serveWatch } from "./watch.ts";

export interface Conversion {
  readonly stored: Pick<ResourceDescriptor, "group" | "version" | "plural">;
  toServed(object: StoredObject): object;
  /** What the served version can't express is kept from `old`, the object that is replaced. */
  toStored(body: object, old?: StoredObject): ApiObject;
}

type Names = Pick<VirtualResource, "group" | "version" | "kind" | "plural" | "singular" | "shortNames" | "categories">;

/** The resource in its second version. It must be namespaced. */
export function convertedResource(names: Names, conversion: Conversion): VirtualResource {
  const { stored } = conversion;
  const write = writer(names, conversion);
  const handlers: Readonly<Record<string, ResourceHandler | undefined>> = {
    get: (context, call, resource) =>
      sendJson(call.response, 200, conversion.toServed(requireObject(context, call, resource))),
    list: lister(names, conversion),
    watch: watcher(names, conversion),
    create: write,
    update: write,
    patch: patcher(conversion),
    delete: resourceVerbs.delete,
    deletecollection: resourceVerbs.deletecollection,
  };
  return {
    ...names,
    namespaced: true,
    verbs: Object.keys(handlers),
    subresources: [],
    serve(context, call) {
      const resource = context.registry.find(stored.group, stored.version, stored.plural);
      if (resource === undefined) throw noSuchRoute();
      return handlers[call.info.verb]?.(context, call, resource);
    },
  };
}

const lister =
  ({ group, version, kind }: Names, { toServed }: Conversion): ResourceHandler =>
  (context, call, resource) => {
    const { request, response, info } = call;
    if (responseFormatOf(context, request, info.query, resource) !== undefined)
      return resourceVerbs.list?.(context, call, resource);
    const page = context.registry.page(resource, listOptions(info.query, info.namespace));
    sendJson(response, 200, {
      kind: `${kind}List`,
      apiVersion: `${group}/${version}`,
      metadata: listMetadataOf(page),
      items: page.items.map(toServed),
    });
  };

const watcher =
  ({ group, version, kind }: Names, { toServed }: Conversion): ResourceHandler =>
  (context, call, resource) => {
    const format = responseFormatOf(context, call.request, call.info.query, resource);
    // An object without a name is a bookmark, which has only a resourceVersion and can't be converted.
    const convert = (object: StoredObject): object =>
      object.metadata.name === undefined
        ? { kind, apiVersion: `${group}/${version}`, metadata: object.metadata }
        : toServed(object);
    serveWatch(context, call, resource, format?.events() ?? convert);
  };

const MAX_TRIES = 5;

/** Applies the patch to the served form. Tries again if the object is changed meanwhile. */
const patcher =
  ({ toServed, toStored }: Conversion): ResourceHandler =>
  async (context, call, resource) => {
    const { request, response, info } = call;
    const options = writeOptions(call, "PatchOptions");
    const { type, body } = await parsePatch(await readBody(request), request.headers["content-type"], info.query);
    const put = async (triesLeft: number): Promise<WriteResult> => {
      const old = requireObject(context, call, resource);
      const next = toStored(
        patched(resource as ResourceInfo, toServed(old) as StoredObject, type as PlainPatchType, body),
        old,
      );
      try {
        return await context.registry.put(resource, info.namespace, info.name, next, options);
      } catch (error) {
        if (!isStatus(error, "Conflict") || triesLeft === 0) throw error;
        return put(triesLeft - 1);
      }
    };
    const apply = () =>
      context.registry.patch(resource, info.namespace, info.name, "apply", toStored(body as object), options);
    const result = type === "apply" ? await apply() : await put(MAX_TRIES);
    addWarnings(response, result.warnings);
    sendJson(response, result.created ? 201 : 200, toServed(result.object));
  };

const writer =
  ({ kind }: Names, { toServed, toStored }: Conversion): ResourceHandler =>
  async ({ registry }, call, resource) => {
    const { request, response, info } = call;
    const options = writeOptions(call, "CreateOptions");
    const body = await parseBody(await readBody(request), request.headers["content-type"], kind);
    if (!isObject(body)) throw badRequest(`the object provided is unrecognized (must be of type ${kind})`);
    const old =
      info.verb === "update" ? registry.get<string>(keyOfResource(resource), info.namespace, info.name) : undefined;
    const object = toStored(body, old);
    const result =
      info.verb === "create"
        ? await registry.post(resource, info.namespace, object, options)
        : await registry.put(resource, info.namespace, info.name, object, options);
    addWarnings(response, result.warnings);
    sendJson(response, result.created ? 201 : 200, toServed(result.object));
  };
