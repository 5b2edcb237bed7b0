/**
 * Loads the library for CEL, the Common Expression Language, on first use, since it takes about 8 MB. From then on it
 * is available synchronously.
 */
type Cel = typeof import("./cel.ts");

let loaded: Cel | undefined;

export async function loadCel(): Promise<Cel> {
  loaded ??= await import("./cel.ts");
  return loaded;
}

/** Undefined until `loadCel` has resolved once. */
export const celIfLoaded = (): Cel | undefined => loaded;

/** The field that holds the rules in schemas of custom resources. */
export const RULES_FIELD = "x-kubernetes-validations";

/** Whether a schema, or a definition that contains schemas, has rules. */
export const hasRules = (schema: unknown): boolean =>
  typeof schema === "object" &&
  schema !== null &&
  (Object.hasOwn(schema, RULES_FIELD) || Object.values(schema).some(hasRules));
