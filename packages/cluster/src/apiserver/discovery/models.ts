/**
 * Kubernetes' schemas from the official JavaScript client, whose generated models list every field with its type and
 * description. The client is never loaded as code, since that costs 75 MB. Instead, the files of models are read as
 * text when they are needed.
 */
import { readDeclaration } from "./declarations.ts";

export interface ModelProperty {
  readonly name: string;
  readonly description: string;
  readonly isRequired: boolean;
  /** The type as the client writes it: `string`, `Array<V1Container>`, `{ [key: string]: string; }`. */
  readonly type: string;
  readonly format: string;
}

export interface Model {
  readonly description: string;
  readonly properties: readonly ModelProperty[];
}

/** Reads a model by the client's name for it, such as `V1Pod`. Undefined if there is none. */
export type ReadModel = (name: string) => Model | undefined;

let shared: ReadModel | undefined;

/** The reader of this process. Models never change, so all clusters share one cache. */
export function openModels(): ReadModel {
  shared ??= createReader();
  return shared;
}

function createReader(): ReadModel {
  const models = new Map<string, Model | undefined>();
  return (name) => {
    if (!models.has(name)) models.set(name, readModel(name));
    return models.get(name);
  };
}

function readModel(name: string): Model | undefined {
  const declaration = readDeclaration(`@kubernetes/client-node/${name}.d.ts`);
  const code = readDeclaration(`@kubernetes/client-node/${name}.js`);
  return declaration === undefined || code === undefined ? undefined : parseModel(declaration, code);
}

const CLASS_COMMENT = /\/\*\*\n\* ([^\n]*)\n\*\/\nexport declare class/;
const PROPERTY_LINE = /(?: {4}\/\*\*\n {4}\* ([^\n]*)\n {4}\*\/\n)? {4}'([^'\n]+)'(\??):/g;
const ATTRIBUTE_TYPES = /attributeTypeMap = (\[[\s\S]*?\n\]);/;

/**
 * The descriptions, and which fields are optional, come from the declaration; the types come from the code.
 */
function parseModel(declaration: string, code: string): Model {
  const types = new Map(readTypes(code).map((attribute) => [attribute.name, attribute]));
  const properties = [...declaration.matchAll(PROPERTY_LINE)].flatMap(([, comment = "", name = "", optional]) => {
    const attribute = types.get(name);
    if (attribute === undefined) return [];
    const { baseName, type, format } = attribute;
    return [{ name: baseName, description: plainText(comment), isRequired: optional !== "?", type, format }];
  });
  return { description: plainText(CLASS_COMMENT.exec(declaration)?.[1] ?? ""), properties };
}

interface Attribute {
  readonly name: string;
  readonly baseName: string;
  readonly type: string;
  readonly format: string;
}

const readTypes = (code: string): Attribute[] => JSON.parse(ATTRIBUTE_TYPES.exec(code)?.[1] ?? "[]") as Attribute[];

const plainText = (comment: string): string => comment.replaceAll("\\'", "'").replaceAll('\\"', '"').trim();
