/**
 * The OpenAPI documents. They list the operations, from which kubectl learns that this server validates fields, and
 * describe the kinds.
 */

import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import { FAULT_RESOURCE } from "../../machinery/fault-spec/api.ts";
import { faultSchema } from "../../machinery/fault-spec/schema.ts";
import { apiVersionOf, keyOfResource } from "../../machinery/resources/resource-info.ts";
import type { Registry } from "../../machinery/types.ts";
import type { ApiCall, ApiContext } from "../context.ts";
import { noSuchRoute } from "../http/errors.ts";
import { sendBytes, sendJson, sendLarge } from "../http/respond.ts";
import type { ServedGroup } from "../served.ts";
import { serverVersion } from "../version.ts";
import { servedGroups, withRemote } from "./catalogue.ts";
import { readDocumentedType as readType } from "./documented-types.ts";
import { openModels } from "./models.ts";
import { emptyDocument, PROTO_MEDIA_TYPE, wantsProto } from "./openapi-v2-proto.ts";
import { type CommonFields, OBJECT_META, referenceTo, type Schema, schemasFor, typesFor } from "./schemas.ts";

const info = { title: "Kubernetes", version: serverVersion.gitVersion };

/** Serves `/openapi/v2` (operations only), `/openapi/v3` (the index) and `/openapi/v3/GROUP-VERSION-PATH`. */
export async function serveOpenApi({ registry, remoteApis }: ApiContext, call: ApiCall): Promise<void> {
  const {
    request,
    response,
    info: { path },
  } = call;
  const groups = servedGroups(registry.descriptors());
  if (path === "/openapi/v3") return sendJson(response, 200, index(withRemote(groups, remoteApis.served())));
  if (path === "/openapi/v2" && wantsProto(request))
    return sendBytes(response, 200, emptyDocument(info), PROTO_MEDIA_TYPE);
  if (path === "/openapi/v2")
    return sendJson(response, 200, { swagger: "2.0", info, paths: pathsOf(groups.flatMap(allResources), 2) });
  const resources = groups.flatMap(({ group, versions }) =>
    versions
      .filter(({ version }) => path === `/openapi/v3/${groupVersionPath(group, version)}`)
      .flatMap((found) => found.resources),
  );
  const [, group = "", version = ""] = /^\/openapi\/v3\/apis\/([^/]+)\/([^/]+)$/.exec(path) ?? [];
  const remote = remoteApis.find(group, version);
  if (remote) return remoteApis.forward(call, remote);
  if (resources.length === 0) throw noSuchRoute();
  const schemas = { ...schemasFor(readType, resources, commonFields()), ...customSchemas(registry, resources) };
  const document = { openapi: "3.0.0", info, paths: pathsOf(resources, 3), components: { schemas } };
  await sendLarge(request, response, [Buffer.from(JSON.stringify(document))]);
}

/** The descriptions of the fields that every kind has. They are taken from the Pod. */
function commonFields(): CommonFields {
  const typed = openModels()("V1Pod")?.properties ?? [];
  const documented = readType("kubernetes-models/v1/Pod")?.fields ?? [];
  return Object.fromEntries(
    [...typed, ...documented].flatMap(({ name, description }) => (description ? [[name, description]] : [])),
  );
}

const allResources = ({ versions }: ServedGroup) => versions.flatMap(({ resources }) => resources);
const groupVersionPath = (group: string, version: string): string =>
  group === "" ? `api/${version}` : `apis/${apiVersionOf({ group, version })}`;

const index = (groups: readonly ServedGroup[]) => {
  const apiPaths = groups.flatMap(({ group, versions }) =>
    versions.map(({ version }) => groupVersionPath(group, version)),
  );
  const entry = (apiPath: string) => ({ serverRelativeURL: `/openapi/v3/${apiPath}` });
  return { paths: Object.fromEntries(apiPaths.map((apiPath) => [apiPath, entry(apiPath)])) };
};

/** The operations on collections and objects: enough for kubectl to find the kinds and the options of a patch. */
function pathsOf(resources: readonly ResourceDescriptor[], format: 2 | 3) {
  const responses = { "200": { description: "OK" } };
  const parameters = ["dryRun", "fieldManager", "fieldValidation", "force"].map((name) => queryParameter(name, format));
  return Object.fromEntries(
    resources.flatMap((resource) => {
      const { group, version, kind, namespaced, plural } = resource;
      const apiPath = `/${groupVersionPath(group, version)}/${namespaced ? "namespaces/{namespace}/" : ""}${plural}`;
      const operation = (verb: string) => ({
        operationId: `${verb}${kind}`,
        "x-kubernetes-action": verb,
        "x-kubernetes-group-version-kind": { group, version, kind },
        parameters,
        responses,
      });
      return [
        [apiPath, { get: operation("list"), post: operation("post") }],
        [
          `${apiPath}/{name}`,
          { get: operation("get"), put: operation("put"), patch: operation("patch"), delete: operation("delete") },
        ],
      ];
    }),
  );
}

const queryParameter = (name: string, format: 2 | 3) => ({
  name,
  in: "query",
  ...(format === 2 ? { type: "string", uniqueItems: true } : { schema: { type: "string", uniqueItems: true } }),
});

interface Definition {
  readonly spec: { readonly versions: readonly { name: string; schema?: { openAPIV3Schema?: Schema } }[] };
}

/** Schemas of Coracle's own kinds, for which there are no models. */
const ownSchemas: Readonly<Record<string, () => Schema>> = { [FAULT_RESOURCE]: faultSchema };

/** Schemas of custom resources, from their definitions, and of Coracle's own kinds. */
function customSchemas(registry: Registry, resources: readonly ResourceDescriptor[]): Record<string, Schema> {
  const schemas: Record<string, Schema> = {};
  for (const resource of resources) {
    const { group, version, kind } = resource;
    const key = keyOfResource(resource);
    const definition = registry.get("customresourcedefinitions.apiextensions.k8s.io", "", key);
    const versions = (definition as unknown as Definition | undefined)?.spec.versions ?? [];
    const schema = versions.find(({ name }) => name === version)?.schema?.openAPIV3Schema ?? ownSchemas[key]?.();
    if (schema === undefined) continue;
    const { apiVersion, kind: kindText, metadata } = commonFields();
    const properties = {
      apiVersion: { type: "string", description: apiVersion },
      kind: { type: "string", description: kindText },
      ...(schema.properties as object),
      metadata: { description: metadata, ...referenceTo(OBJECT_META) },
    };
    Object.assign(schemas, typesFor(readType, [OBJECT_META]));
    schemas[`${group.split(".").toReversed().join(".")}.${version}.${kind}`] = {
      ...schema,
      properties,
      "x-kubernetes-group-version-kind": [{ group, version, kind }],
    };
  }
  return schemas;
}
