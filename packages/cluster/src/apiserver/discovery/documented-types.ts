/**
 * Kubernetes' types with the details from its OpenAPI documents: descriptions (also of fields that refer to other
 * types), enumerations, and which fields are required. They come from the declaration files of `kubernetes-models`,
 * which is generated from those documents. The package is never loaded as code: the declarations are read as text when
 * they are needed.
 */
import { dirname, join } from "node:path";
import { readDeclaration } from "./declarations.ts";

/** A field. Its type is written as in TypeScript; `modulePathOf` finds the names in it. */
export interface DocumentedField {
  readonly name: string;
  readonly description: string;
  readonly isRequired: boolean;
  readonly type: string;
}

export interface DocumentedType {
  readonly description: string;
  /** Absent if the type is an alias of another one, such as a time. */
  readonly fields?: readonly DocumentedField[];
  /** The module in which a name in `type` is declared. Undefined if it is not an imported name. */
  modulePathOf(name: string): string | undefined;
}

/** Reads the type at a module path such as `kubernetes-models/v1/Pod`. Undefined if there is none. */
export type ReadType = (modulePath: string) => DocumentedType | undefined;

/** Does not cache anything: callers cache what they make from it. */
export const readDocumentedType: ReadType = (modulePath) => {
  const declaration = readDeclaration(`${modulePath}.d.ts`);
  return declaration === undefined ? undefined : parseType(modulePath, declaration);
};

const IMPORT_LINE = /^import \{ (\w+) \} from "([^"]+)";$/gm;
const INTERFACE_OPENING = /^export interface (\w+)[^{\n]*\{$/m;
const LEADING_COMMENT = /\/\*\*\n((?: \*.*\n)+?) \*\/\nexport /;
const FIELD_PATTERN = /(?:^ {4}\/\*\*\n((?: {5}\* ?.*\n)*?) {5}\*\/\n)?^ {4}"([^"]+)"(\??): (\{[\s\S]*?^ {4}\}|.*);$/gm;

function parseType(modulePath: string, declaration: string): DocumentedType {
  const imports = new Map<string, string>();
  for (const [, name = "", from = ""] of declaration.matchAll(IMPORT_LINE))
    imports.set(name, resolve(modulePath, from));
  const opening = INTERFACE_OPENING.exec(declaration);
  const description = plainText(LEADING_COMMENT.exec(declaration)?.[1] ?? "");
  if (opening === null) return { description, modulePathOf: (name) => imports.get(name) };
  imports.set(opening[1] as string, modulePath);
  const start = opening.index + opening[0].length;
  const body = declaration.slice(start, declaration.indexOf("\n}", start) + 1);
  const fields = [...body.matchAll(FIELD_PATTERN)].map(([, comment = "", name = "", optional, type = ""]) => ({
    name,
    description: plainText(comment),
    isRequired: optional !== "?",
    type: type.replaceAll(/\s+/g, " "),
  }));
  return { description, fields, modulePathOf: (name) => imports.get(name) };
}

/** Resolves the import path `from` in the file at `modulePath`. */
const resolve = (modulePath: string, from: string): string => {
  const plain = from.replace(/\.js$/, "");
  return plain.startsWith(".") ? join(dirname(modulePath), plain) : plain;
};

const plainText = (comment: string): string =>
  comment
    .replaceAll(/^ +\* ?/gm, "")
    .replaceAll(/\\([*/])/g, "$1")
    .trim();
