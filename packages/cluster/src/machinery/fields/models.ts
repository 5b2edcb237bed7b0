/** Field schemas of the built-in kinds, from a Kubernetes client's generated models, which list all field types. */
import type { FieldSchema, SchemaSource } from "./schema.ts";

export interface ModelField {
  readonly name: string;
  /** The type as the client writes it: `string`, `Array<V1Container>`, `{ [key: string]: string; }`. */
  readonly type: string;
  readonly format: string;
}

/** Reads a model by name, such as `V1Pod`; undefined if there is none. */
export type ModelReader = (name: string) => { readonly properties: readonly ModelField[] } | undefined;

export function schemasOfModels(readModel: ModelReader): SchemaSource {
  const structs = new Map<string, FieldSchema | undefined>();
  const struct = (model: string): FieldSchema | undefined => {
    if (!structs.has(model))
      structs.set(
        model,
        structOf(model, readModel, (name) => struct(name) ?? any),
      );
    return structs.get(model);
  };
  return {
    schemaOf({ group, version, kind }) {
      const modelName = `${capitalized(version)}${kind}`;
      // Try the name with the group first: without it, the model may be another group's kind of the same name.
      const stableModel = struct(`${capitalized(group.split(".")[0] || "core")}${modelName}`) ?? struct(modelName);
      // A kind that Kubernetes has just made stable may still be a beta to the client, with the same fields.
      return stableModel ?? struct(`${capitalized(version)}beta1${kind}`);
    },
  };
}

const any: FieldSchema = { type: "any" };

const capitalized = (word: string) => word.charAt(0).toUpperCase() + word.slice(1);

/** Fields of Kubernetes 1.36 that the client's models do not have yet, with their types. */
const newerFields: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  V1CSIDriverSpec: { preventPodSchedulingIfMissing: "boolean", serviceAccountTokenInSecrets: "boolean" },
  V1CustomResourceDefinitionCondition: { observedGeneration: "number" },
  V1CustomResourceDefinitionStatus: { observedGeneration: "number" },
  V1NodeStatus: { declaredFeatures: "Array<string>" },
  V1PodStatus: { allocatedResources: "{ [key: string]: string; }", resources: "V1ResourceRequirements" },
};

type ResolveModel = (model: string) => FieldSchema;

function structOf(model: string, readModel: ModelReader, resolveModel: ResolveModel): FieldSchema | undefined {
  const found = readModel(model);
  if (!found) return undefined;
  const newer = Object.entries(newerFields[model] ?? {}).map(([name, type]) => ({ name, type, format: "int64" }));
  const types = new Map([...found.properties, ...newer].map((property) => [property.name, property]));
  const fieldCache = new Map<string, FieldSchema>();
  return {
    type: "struct",
    goType: goName(model),
    field(name) {
      const property = types.get(name);
      if (property && !fieldCache.has(name)) fieldCache.set(name, fieldType(model, property, resolveModel));
      return fieldCache.get(name);
    },
  };
}

/** The client's models declare quantities as strings, but Kubernetes also accepts numbers (`cpu: 1`). */
const quantityFields = new Set([
  "limits",
  "requests",
  "capacity",
  "allocatable",
  "allocatedResources",
  "overhead",
  "hard",
  "used",
  "default",
  "defaultRequest",
  "min",
  "max",
  "maxLimitRequestRatio",
  "sizeLimit",
  "divisor",
  "averageValue",
]);
const quantity: FieldSchema = { type: "quantity", goType: "resource.Quantity" };

function fieldType(model: string, { name, type, format }: ModelField, resolveModel: ResolveModel): FieldSchema {
  const isQuantity = quantityFields.has(name) || (name === "value" && model.startsWith("V2Metric"));
  if (isQuantity && type === "string") return quantity;
  if (isQuantity && type.endsWith(": string; }")) return { type: "map", values: quantity, goType: "v1.ResourceList" };
  return typeOf(type, format, resolveModel);
}

/** `V1PodSpec` is Go's `v1.PodSpec`. */
const goName = (model: string) =>
  model.replace(/^(?:[A-Z][a-z]+)?(V\d+(?:alpha\d+|beta\d+)?)(?=[A-Z])/, (_, version) => `${version.toLowerCase()}.`);

const scalars: Readonly<Record<string, FieldSchema>> = {
  string: { type: "string", goType: "string" },
  boolean: { type: "boolean", goType: "bool" },
  IntOrString: { type: "intOrString", goType: "intstr.IntOrString" },
  Date: { type: "string", goType: "v1.Time" },
  V1MicroTime: { type: "string", goType: "v1.MicroTime" },
  any,
  object: any,
};

function typeOf(type: string, format: string, resolveModel: ResolveModel): FieldSchema {
  const list = /^Array<(.*)>$/.exec(type)?.[1];
  if (list !== undefined) {
    const items = typeOf(list, format, resolveModel);
    return { type: "array", items, goType: `[]${goTypeOf(items)}` };
  }
  const map = /^\{ \[key: string\]: (.*); \}$/.exec(type)?.[1];
  if (map !== undefined) {
    const values = typeOf(map, format, resolveModel);
    return { type: "map", values, goType: `map[string]${goTypeOf(values)}` };
  }
  if (type === "number") return numberOf(format);
  return scalars[type] ?? resolveModel(type);
}

const goTypeOf = (schema: FieldSchema) => (schema.type === "any" ? "interface {}" : schema.goType);

const numberOf = (format: string): FieldSchema =>
  format.startsWith("int") ? { type: "integer", goType: format } : { type: "number", goType: "float64" };
