/** Builds OpenAPI component schemas for `kubectl explain`. A type's "address" is its module's path. */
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
  const needed: string[] = [];
  const sources: SchemaSources = { refer: (address) => needed.push(address), readType, common };
  for (const resource of resources) {
    const { group, version, kind } = resource;
    const address = addressOfKind(resource);
    const type = readType(address);
    if (type === undefined) continue;
    schemas[componentName(address)] = {
      ...structSchema(type, sources),
      "x-kubernetes-group-version-kind": [{ group, version, kind }],
    };
  }
  return { ...typesFor(readType, needed), ...schemas };
}

/** The schemas of the types at these addresses, and of every type that they refer to. */
export function typesFor(readType: ReadType, addresses: readonly string[]): Record<string, Schema> {
  const schemas: Record<string, Schema> = {};
  const pending = [...addresses];
  const sources: SchemaSources = { refer: (address) => pending.push(address), readType, common: {} };
  for (let address = pending.pop(); address !== undefined; address = pending.pop()) {
    const name = componentName(address);
    schemas[name] ??= componentSchema(address, sources);
  }
  return schemas;
}

/** The type of every object's metadata. */
export const OBJECT_META = `${MACHINERY}apis/meta/v1/ObjectMeta`;

/**
 * OpenAPI ignores everything beside a $ref. So the reference is put in an `allOf`, which can have a description beside
 * it.
 */
export const referenceTo = (address: string): Schema => ({ allOf: [plainReference(address)], default: {} });

const plainReference = (address: string): Schema => ({ $ref: `${COMPONENT_PREFIX}${componentName(address)}` });

const addressOfKind = ({ group, version, kind }: ResourceDescriptor): string =>
  ["kubernetes-models", group, version, kind].filter(Boolean).join("/");

/**
 * Converts `kubernetes-models/apps/v1/Deployment` to `io.k8s.api.apps.v1.Deployment`. `kubectl explain` shows the last
 * part.
 */
function componentName(address: string): string {
  if (address.startsWith(MACHINERY))
    return `io.k8s.apimachinery.pkg.${address.slice(MACHINERY.length).replaceAll("/", ".")}`;
  const [kind = "", version = "", group = "core"] = address.slice(MODELS.length).split("/").toReversed();
  if (group === "apiextensions.k8s.io")
    return `io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.${version}.${kind}`;
  return `io.k8s.api.${group.split(".")[0]}.${version}.${kind}`;
}

interface SchemaSources {
  /** Must be called for each type that a schema refers to. */
  readonly refer: (address: string) => void;
  readonly readType: ReadType;
  readonly common: CommonFields;
}

/** Types whose JSON differs from their declaration. */
const special: Readonly<Record<string, Schema>> = {
  IntOrString: { format: "int-or-string", oneOf: [{ type: "integer" }, { type: "string" }] },
  Quantity: { oneOf: [{ type: "string" }, { type: "number" }] },
};

function componentSchema(address: string, sources: SchemaSources): Schema {
  const type = sources.readType(address);
  if (type === undefined) return { type: "object" };
  const schema = special[address.split("/").at(-1) as string];
  if (schema === undefined) return structSchema(type, sources);
  return { ...(type.description && { description: type.description }), ...schema };
}

function structSchema(type: DocumentedType, sources: SchemaSources): Schema {
  const { description, fields = [] } = type;
  const required = fields.filter(({ name, isRequired }) => isRequired && !isCommon(name, type)).map(({ name }) => name);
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
const isCommon = (name: string, { fields = [] }: DocumentedType): boolean =>
  (name === "apiVersion" || name === "kind") &&
  fields.some((field) => field.name === name && field.type.startsWith('"'));

function fieldSchema(field: DocumentedField, type: DocumentedType, sources: SchemaSources): Schema {
  if (isCommon(field.name, type)) return { ...describedBy(sources.common[field.name]), type: "string" };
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
  const address = owner.addressOf(text);
  return address === undefined ? { type: "object" } : referenceSchema(address, sources);
}

function referenceSchema(address: string, { refer }: SchemaSources): Schema {
  if (/\/meta\/v1\/(Micro)?Time$/.test(address)) return { type: "string", format: "date-time" };
  refer(address);
  return plainReference(address);
}
