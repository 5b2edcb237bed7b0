/**
 * Parses Lua with luaparse, within a limit on the number of nodes, and types the nodes that compile.ts uses. The types
 * depend on the options that `parse` passes: a string has one character per byte.
 */
import luaparse from "luaparse";
import { type ParsedNode, parenthesesMarker } from "./parentheses.ts";
import { LuaError } from "./values.ts";

interface SourceLocation {
  readonly loc: { readonly start: { readonly line: number } };
  /** Parentheses reduce several values to the first one. */
  readonly inParens?: boolean;
}

type Node<Type extends string, Fields = object> = SourceLocation & { readonly type: Type } & Fields;

export type Identifier = Node<"Identifier", { readonly name: string }>;
export type FunctionNode = Node<
  "FunctionDeclaration",
  {
    readonly identifier: Identifier | Member | null;
    readonly isLocal: boolean;
    readonly parameters: readonly (Identifier | Node<"VarargLiteral">)[];
    readonly body: readonly Statement[];
  }
>;
export type Member = Node<
  "MemberExpression",
  { readonly indexer: "." | ":"; readonly identifier: Identifier; readonly base: Expression }
>;
export type Index = Node<"IndexExpression", { readonly base: Expression; readonly index: Expression }>;
export type Call =
  | Node<"CallExpression", { readonly base: Expression; readonly arguments: readonly Expression[] }>
  | Node<"TableCallExpression", { readonly base: Expression; readonly arguments: Expression }>
  | Node<"StringCallExpression", { readonly base: Expression; readonly argument: Expression }>;
export type TableNode = Node<
  "TableConstructorExpression",
  {
    readonly fields: readonly (
      | Node<"TableKey", { readonly key: Expression; readonly value: Expression }>
      | Node<"TableKeyString", { readonly key: Identifier; readonly value: Expression }>
      | Node<"TableValue", { readonly value: Expression }>
    )[];
  }
>;
type Operation<Type extends string> = Node<
  Type,
  { readonly operator: string; readonly left: Expression; readonly right: Expression }
>;
export type Binary = Operation<"BinaryExpression">;
export type Logical = Operation<"LogicalExpression">;
export type Unary = Node<"UnaryExpression", { readonly operator: string; readonly argument: Expression }>;

export type Expression =
  | Identifier
  | FunctionNode
  | Member
  | Index
  | Call
  | TableNode
  | Binary
  | Logical
  | Unary
  | Node<"StringLiteral", { readonly value: string }>
  | Node<"NumericLiteral", { readonly value: number }>
  | Node<"BooleanLiteral", { readonly value: boolean }>
  | Node<"NilLiteral">
  | Node<"VarargLiteral">;

type Body = { readonly body: readonly Statement[] };
export type Clause =
  Node<"IfClause" | "ElseifClause", Body & { readonly condition: Expression }> | Node<"ElseClause", Body>;
export type ForNumeric = Node<
  "ForNumericStatement",
  Body & {
    readonly variable: Identifier;
    readonly start: Expression;
    readonly end: Expression;
    readonly step: Expression | null;
  }
>;
export type ForGeneric = Node<
  "ForGenericStatement",
  Body & { readonly variables: readonly Identifier[]; readonly iterators: readonly Expression[] }
>;
type AssignmentNode<Type extends string, Target> = Node<
  Type,
  { readonly variables: readonly Target[]; readonly init: readonly Expression[] }
>;
export type Local = AssignmentNode<"LocalStatement", Identifier>;
export type Assignment = AssignmentNode<"AssignmentStatement", Identifier | Member | Index>;

export type Statement =
  | Local
  | Assignment
  | FunctionNode
  | ForNumeric
  | ForGeneric
  | Node<"CallStatement", { readonly expression: Call }>
  | Node<"IfStatement", { readonly clauses: readonly Clause[] }>
  | Node<"WhileStatement" | "RepeatStatement", Body & { readonly condition: Expression }>
  | Node<"DoStatement", Body>
  | Node<"ReturnStatement", { readonly arguments: readonly Expression[] }>
  | Node<"BreakStatement">;

const OPTIONS = {
  luaVersion: "5.1",
  encodingMode: "pseudo-latin1",
  locations: true,
  ranges: true,
  comments: false,
} as const;

/**
 * The limit on syntax nodes for one script, for all cached scripts, and for all libraries. The memory of compiled code
 * depends on its nodes, not its bytes: this many are about 2 MiB of dense source, and up to 150 MiB once compiled.
 * @limit kvstore: expressions and statements in one Lua script (about 2 MiB of dense code). All function libraries
 * together have the same limit | the script or library is refused
 */
export const MAX_NODES = 500_000;

/** `parse` counts the nodes here, and stops above `max`. */
export interface NodeCount {
  count: number;
  readonly max: number;
}

/** A library's own globals take as much memory as this many nodes. For scripts, it bounds how many are cached. */
const GLOBALS_NODES = 100;

export const nodeCountUpTo = (max = Number.POSITIVE_INFINITY): NodeCount => ({ count: GLOBALS_NODES, max });

/** `source` has one character per byte. Throws a LuaError with the location and reason in Lua's format. */
export function parse(source: string, name: string, nodes: NodeCount): readonly Statement[] {
  const markParentheses = parenthesesMarker(source);
  let shared: SourceLocation["loc"] = { start: { line: 0 } };
  const onCreateNode = (created: object) => {
    markParentheses(created as ParsedNode);
    // Positions take more memory than their nodes, and only the line is needed later.
    const node = created as { loc: SourceLocation["loc"]; range: unknown };
    if (node.loc.start.line !== shared.start.line) shared = { start: { line: node.loc.start.line } };
    node.loc = shared;
    node.range = undefined;
    if (++nodes.count > nodes.max)
      throw new LuaError(`${name}: the code has more than ${nodes.max} expressions and statements; split it`);
  };
  try {
    const chunk = luaparse.parse(source, { ...OPTIONS, onCreateNode });
    return (chunk as unknown as { readonly body: readonly Statement[] }).body;
  } catch (error) {
    if (error instanceof RangeError) throw new LuaError(`${name}:1: chunk has too many syntax levels`);
    if (!(error instanceof SyntaxError)) throw error;
    const [, line = "1", reason = error.message] = /^\[(\d+):\d+\] (.*)$/s.exec(error.message) ?? [];
    throw new LuaError(`${name}:${line}: ${reason}`);
  }
}
