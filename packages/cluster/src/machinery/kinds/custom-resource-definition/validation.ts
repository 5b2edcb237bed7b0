/** Validation of CustomResourceDefinitions, with the messages of Kubernetes. */
import { items } from "../../defaulting.ts";
import { isObject, type JsonObject, jsonEqual } from "../../json.ts";
import { compilePattern } from "../../patterns.ts";
import type { ApiObject } from "../../types.ts";
import { validateClientConfig } from "../../validation/client-config.ts";
import { celRuleSyntaxErrors } from "../../validation/expressions.ts";
import { type FieldError, forbidden, invalid, required } from "../../validation/field-error.ts";
import { each, oneOf, present } from "../../validation/rules.ts";

export function validateCustomResourceDefinition(definition: ApiObject, old?: ApiObject): FieldError[] {
  const { metadata, spec = {} } = definition;
  const wanted = `${spec.names?.plural}.${spec.group}`;
  const versions = items(spec.versions);
  // Stored schemas are not checked again: a definition with one that is refused today could never be changed.
  const known = items(old?.spec?.versions).map(({ schema }) => schema);
  const isNew = (schema: unknown) => !known.some((each) => jsonEqual(each, schema));
  return [
    ...(metadata?.name === wanted
      ? []
      : [invalid("metadata.name", metadata?.name, 'must be spec.names.plural+"."+spec.group')]),
    ...present("spec.group", spec.group),
    ...oneOf("spec.scope", spec.scope ?? "", ["Cluster", "Namespaced"]),
    ...present("spec.names.kind", spec.names?.kind),
    ...present("spec.versions", spec.versions),
    ...each("spec.versions", versions, (path, { schema }) =>
      isNew(schema) ? validateSchema(`${path}.schema.openAPIV3Schema`, schema?.openAPIV3Schema) : [],
    ),
    ...(versions.filter(({ storage }) => storage).length === 1
      ? []
      : [invalid("spec.versions", versions, "must have exactly one version marked as storage version")]),
    ...validateConversion("spec.conversion", spec.conversion ?? {}),
    ...validateStoredVersions(definition, old),
  ];
}

/** A version can't be removed while objects may be stored in it, since nobody could read them any more. */
function validateStoredVersions({ spec, status }: ApiObject, old: ApiObject | undefined): FieldError[] {
  const isIn = (definition: ApiObject | undefined, version: string) =>
    items(definition?.spec?.versions).some(({ name }) => name === version);
  const stored: readonly string[] = status?.storedVersions ?? [];
  return stored.flatMap((version, index) => {
    // Earlier versions of Coracle allowed this, and such a definition must stay changeable.
    if (isIn({ spec }, version) || !isIn(old, version)) return [];
    const why = `missing from spec.versions; ${version} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in ${version} and removes ${version} from status.storedVersions`;
    return [invalid(`status.storedVersions[${index}]`, version, why)];
  });
}

function validateConversion(path: string, { strategy, webhook }: ApiObject): FieldError[] {
  if (strategy !== "Webhook")
    return [
      ...oneOf(`${path}.strategy`, strategy, ["None", "Webhook"]),
      ...(webhook ? [forbidden(`${path}.webhook`, "should not be set when strategy is not set to Webhook")] : []),
    ];
  if (!webhook?.clientConfig)
    return [required(`${path}.webhook.clientConfig`, "required when strategy is set to Webhook")];
  return [
    ...validateClientConfig(`${path}.webhook.clientConfig`, webhook.clientConfig),
    ...present(`${path}.webhook.conversionReviewVersions`, webhook.conversionReviewVersions),
  ];
}

/** The most compiled regex instructions in all patterns of a schema together. Each takes microseconds to compile. */
const MAX_PATTERN_SIZE = 250_000;

function validateSchema(root: string, schema: unknown): FieldError[] {
  const errors: FieldError[] = [];
  let size = 0;
  for (const [path, part] of schemasIn(root, schema)) {
    errors.push(...celRuleSyntaxErrors(path, part), ...unsupported(path, part));
    if (typeof part.pattern !== "string") continue;
    try {
      size += compilePattern(part.pattern).programSize();
    } catch (error) {
      const why = `must be a valid regular expression, but isn't: ${(error as Error).message}`;
      errors.push(invalid(`${path}.pattern`, part.pattern, why));
    }
    if (size <= MAX_PATTERN_SIZE) continue;
    errors.push(
      forbidden(`${path}.pattern`, "the patterns of this schema are too large together; repeat less in them"),
    );
    break;
  }
  return errors;
}

function unsupported(path: string, { uniqueItems, patternProperties }: JsonObject): FieldError[] {
  const quadratic = "uniqueItems cannot be set to true since the runtime complexity becomes quadratic";
  return [
    ...(uniqueItems === true ? [forbidden(`${path}.uniqueItems`, quadratic)] : []),
    ...(isObject(patternProperties)
      ? [forbidden(`${path}.patternProperties`, "patternProperties is not supported")]
      : []),
  ];
}

/** A schema and all schemas within it, with their paths. */
function* schemasIn(path: string, schema: unknown): Generator<readonly [string, JsonObject]> {
  if (!isObject(schema)) return;
  yield [path, schema];
  if (isObject(schema.properties))
    for (const [name, field] of Object.entries(schema.properties))
      yield* schemasIn(`${path}.properties[${name}]`, field);
  for (const keyword of ["items", "additionalProperties", "not"])
    yield* schemasIn(`${path}.${keyword}`, schema[keyword]);
  for (const keyword of ["allOf", "anyOf", "oneOf"])
    for (const [index, part] of items(schema[keyword]).entries())
      yield* schemasIn(`${path}.${keyword}[${index}]`, part);
}
