/**
 * Builds OpenAPI component schemas for `kubectl explain` from the `.d.ts` files of `kubernetes-models`, which are read
 * as text (documented-types.ts). A type is named by its import path.
 */
import type { ResourceDescriptor } from "../../machinery/descriptor.ts";
import type { DocumentedField, DocumentedType, ReadType } from "./documented-types.ts";

export type Schema = Readonly<Record<string, unknown>>;

/** Descriptions of apiVersion and kind. Every kind has these fields, but the types don't describe them. */
export type CommonFields = Readonly<Record<string, string>>;

const COMPONENT_PREFIX = "#/components/schemas/";
const MACHINERY = "@kubernetes-models/apimachinery/";
const MODELS = "kubernetes-models/";

/** The schemas of `resources` and of every type that they refer to, by component name. */
export function schemasFor(
  readType: ReadType,
  resources: readonly ResourceDescriptor[],
  common: CommonFields = {},
): Record<string, Schema> {
  const schemas: Record<string, Schema> = {};
  const referenced: string[] = [];
  const sources: SchemaSources = { onReference: (modulePath) => referenced.push(modulePath), readType, common };
  for (const resource of resources) {
    const { group, version, kind } = resource;
    const modulePath = modulePathOfKind(resource);
    const type = readType(modulePath);
    if (type === undefined) continue;
    schemas[componentName(modulePath)] = {
      ...structSchema(type, sources),
      "x-kubernetes-group-version-kind": [{ group, version, kind }],
    };
  }
  return { ...typesFor(readType, referenced), ...schemas };
}

/** The schemas of the types at these module paths, and of every type that they refer to. */
export function typesFor(readType: ReadType, modulePaths: readonly string[]): Record<string, Schema> {
  const schemas: Record<string, Schema> = {};
  const pending = [...modulePaths];
  const sources: SchemaSources = { onReference: (modulePath) => pending.push(modulePath), readType, common: {} };
  for (let modulePath = pending.pop(); modulePath !== undefined; modulePath = pending.pop()) {
    const name = componentName(modulePath);
    schemas[name] ??= componentSchema(modulePath, sources);
  }
  return schemas;
}

/** The type of every object's metadata. */
export const OBJECT_META = `${MACHINERY}apis/meta/v1/ObjectMeta`;

/** OpenAPI ignores the siblings of a $ref, so it is wrapped in `allOf`, which can have a description beside it. */
export const referenceTo = (modulePath: string): Schema => ({ allOf: [plainReference(modulePath)], default: {} });

const plainReference = (modulePath: string): Schema => ({ $ref: `${COMPONENT_PREFIX}${componentName(modulePath)}` });

const modulePathOfKind = ({ group, version, kind }: ResourceDescriptor): string =>
  ["kubernetes-models", group, version, kind].filter(Boolean).join("/");

/** `kubernetes-models/apps/v1/Deployment` becomes `io.k8s.api.apps.v1.Deployment`; kubectl shows the last part. */
function componentName(modulePath: string): string {
  if (modulePath.startsWith(MACHINERY))
    return `io.k8s.apimachinery.pkg.${modulePath.slice(MACHINERY.length).replaceAll("/", ".")}`;
  const [kind = "", version = "", group = "core"] = modulePath.slice(MODELS.length).split("/").toReversed();
  if (group === "apiextensions.k8s.io")
    return `io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.${version}.${kind}`;
  return `io.k8s.api.${group.split(".")[0]}.${version}.${kind}`;
}

interface SchemaSources {
  /** Must be called for each type that a schema refers to. */
  readonly onReference: (modulePath: string) => void;
  readonly readType: ReadType;
  readonly common: CommonFields;
}

/** Types whose JSON differs from their declaration. */
const schemaOverrides: Readonly<Record<string, Schema>> = {
  IntOrString: { format: "int-or-string", oneOf: [{ type: "integer" }, { type: "string" }] },
  Quantity: { oneOf: [{ type: "string" }, { type: "number" }] },
};

function componentSchema(modulePath: string, sources: SchemaSources): Schema {
  const type = sources.readType(modulePath);
  if (type === undefined) return { type: "object" };
  const schema = schemaOverrides[modulePath.split("/").at(-1) as string];
  if (schema === undefined) return structSchema(type, sources);
  return { ...(type.description && { description: type.description }), ...schema };
}

function structSchema(type: DocumentedType, sources: SchemaSources): Schema {
  const { description, fields = [] } = type;
  const required = fields
    .filter(({ name, isRequired }) => isRequired && !isTypeMetaField(name, type))
    .map(({ name }) => name);
  const properties = fields.map((field) => [field.name, fieldSchema(field, type, sources)]);
  return {
    ...(description && { description }),
    type: "object",
    ...(properties.length > 0 && { properties: Object.fromEntries(properties) }),
    ...(required.length > 0 && { required }),
  };
}

/**
 * Whether this is the `apiVersion` or `kind` of a kind, whose type is a constant such as `"apps/v1"`. In references to
 * other objects, these fields are plain strings.
 */
const isTypeMetaField = (name: string, { fields = [] }: DocumentedType): boolean =>
  (name === "apiVersion" || name === "kind") &&
  fields.some((field) => field.name === name && field.type.startsWith('"'));

function fieldSchema(field: DocumentedField, type: DocumentedType, sources: SchemaSources): Schema {
  if (isTypeMetaField(field.name, type)) return { ...describedBy(sources.common[field.name]), type: "string" };
  const schema = typeSchema(field.type, type, sources);
  return { ...describedBy(field.description), ...("$ref" in schema ? { allOf: [schema], default: {} } : schema) };
}

const describedBy = (description: string | undefined): Schema => (description ? { description } : {});

const scalars: Readonly<Record<string, Schema>> = {
  string: { type: "string" },
  boolean: { type: "boolean" },
  number: { type: "integer" },
};

function typeSchema(text: string, owner: DocumentedType, sources: SchemaSources): Schema {
  const list = /^Array<(.*)>$/.exec(text)?.[1];
  if (list !== undefined) return { type: "array", items: typeSchema(list, owner, sources) };
  const map = /^\{ \[key: string\]: (.*); \}$/.exec(text)?.[1];
  if (map !== undefined) return { type: "object", additionalProperties: typeSchema(map, owner, sources) };
  if (text.startsWith('"')) return { type: "string", enum: text.split(" | ").map((value) => JSON.parse(value)) };
  const scalar = scalars[text];
  if (scalar !== undefined) return scalar;
  const modulePath = owner.modulePathOf(text);
  return modulePath === undefined ? { type: "object" } : referenceSchema(modulePath, sources);
}

function referenceSchema(modulePath: string, { onReference }: SchemaSources): Schema {
  if (/\/meta\/v1\/(Micro)?Time$/.test(modulePath)) return { type: "string", format: "date-time" };
  onReference(modulePath);
  return plainReference(modulePath);
}
