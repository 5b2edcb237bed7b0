/**
 * Finds fields in a CEL expression that its variables don't have, such as a mistyped name. Values of unknown type are
 * not checked.
 */
import type { ASTNode } from "@marcbachmann/cel-js";
import type { FieldSchema } from "../fields/schema.ts";
import { compile } from "./cel.ts";

/** The types of the variables by name. */
export type VariableTypes = Readonly<Record<string, FieldSchema>>;

const any: FieldSchema = { type: "any" };

/** Each problem is described as cel-go does, with its place in the expression. Throws if the expression is invalid. */
export function undefinedFields(expression: string, variables: VariableTypes): string[] {
  const problems: string[] = [];
  const report = (offset: number, message: string) =>
    void problems.push(`ERROR: ${messageAt(expression, offset)(message)}`);
  typeOf(compile(expression).ast, variables, report);
  return problems;
}

type ReportField = (offset: number, message: string) => void;

function typeOf(node: ASTNode, variables: VariableTypes, report: ReportField): FieldSchema {
  if (node.op === "id") return Object.hasOwn(variables, node.args) ? (variables[node.args] as FieldSchema) : any;
  if (node.op === "." || node.op === ".?") {
    const [inner, name] = node.args;
    return fieldOf(typeOf(inner, variables, report), name, (message) =>
      report(node.input.indexOf(".", inner.end), message),
    );
  }
  if (node.op === "[]" || node.op === "[?]") {
    const [inner, key] = node.args;
    typeOf(key, variables, report);
    return itemOf(typeOf(inner, variables, report));
  }
  if (node.op === "rcall") return typeOfCall(node, variables, report);
  for (const part of nodesIn(node.args)) typeOf(part, variables, report);
  return any;
}

const loopMacros = ["all", "exists", "exists_one", "filter", "map"];

/** The first argument of a loop names the variable for the items. Loops with two variables are not checked. */
function typeOfCall(node: ASTNode & { op: "rcall" }, variables: VariableTypes, report: ReportField): FieldSchema {
  const [name, receiver, args] = node.args;
  const receiverType = typeOf(receiver, variables, report);
  const [loopVariable] = args;
  const hasTwoVariables = name !== "map" && args.length > 2;
  const isLoop = loopMacros.includes(name) && loopVariable?.op === "id" && !hasTwoVariables;
  const scope = isLoop
    ? { ...variables, [loopVariable.args as string]: receiverType.type === "array" ? receiverType.items : any }
    : variables;
  for (const argument of isLoop ? args.slice(1) : args) typeOf(argument, scope, report);
  return name === "filter" ? receiverType : any;
}

function fieldOf(schema: FieldSchema, name: string, report: (message: string) => void): FieldSchema {
  if (schema.type === "map") return schema.values;
  if (schema.type !== "struct") return any;
  const field = schema.field(name);
  if (field === undefined) report(`undefined field '${name}'`);
  return field ?? any;
}

const itemOf = (schema: FieldSchema): FieldSchema =>
  schema.type === "array" ? schema.items : schema.type === "map" ? schema.values : any;

const isNode = (value: unknown): value is ASTNode => typeof value === "object" && value !== null && "op" in value;

/** The nodes in the arguments of another one: a node, or lists of them. */
const nodesIn = (args: unknown): ASTNode[] =>
  isNode(args) ? [args] : Array.isArray(args) ? args.flatMap(nodesIn) : [];

/** Shows the line of the expression, with a caret below the position. */
const messageAt = (expression: string, offset: number) => {
  const before = expression.slice(0, offset).split("\n");
  const column = before.at(-1)?.length ?? 0;
  const line = expression.split("\n")[before.length - 1];
  return (message: string) =>
    `<input>:${before.length}:${column + 1}: ${message}\n | ${line}\n | ${".".repeat(column)}^`;
};
