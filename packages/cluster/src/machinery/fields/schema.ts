/** The fields of a kind, as far as reading a request needs them. Schemas are looked up lazily, since they are large. */
import type { ResourceDescriptor } from "../descriptor.ts";

export type FieldSchema =
  /** The value is not checked. */
  | { readonly type: "any" }
  | { readonly type: "string" | "boolean" | "integer" | "number" | "intOrString" | "quantity"; readonly goType: string }
  | { readonly type: "array"; readonly goType: string; readonly items: FieldSchema }
  | { readonly type: "map"; readonly goType: string; readonly values: FieldSchema }
  | {
      readonly type: "struct";
      readonly goType: string;
      /** Undefined if the kind does not have the field. */
      readonly field: (name: string) => FieldSchema | undefined;
      /** Whether the schema declares no field at all. Server-side apply then accepts all, and they are pruned later. */
      readonly isFreeForm?: boolean;
    };

export interface SchemaSource {
  /** Undefined if nothing is known about the kind. Its objects are then not checked. */
  schemaOf(resource: Pick<ResourceDescriptor, "group" | "version" | "kind">): FieldSchema | undefined;
}
