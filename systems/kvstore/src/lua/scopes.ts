/**
 * Resolves each name in a Lua script to a local variable, an upvalue ("captured") or a global, for compile.ts. Each
 * local gets a slot in its function's stack frame. `#blocks` is the stack of lexical scopes during the tree walk.
 */
import type { Clause, Expression, FunctionNode, Identifier, Statement } from "./ast.ts";

export interface Variable {
  readonly slot: number;
  /** Whether an inner function uses the variable too. If so, its slot holds a box that both share. */
  isCaptured: boolean;
}

export type Reference =
  | { readonly kind: "local"; readonly variable: Variable }
  /** `index` is the position among the function's captured variables. */
  | { readonly kind: "captured"; readonly index: number }
  | { readonly kind: "global" };

export interface FunctionScope {
  readonly parent: FunctionScope | undefined;
  /** The captured variables, as the enclosing function refers to them. */
  readonly captures: Reference[];
  slots: number;
}

const GLOBAL: Reference = { kind: "global" };

/** Resolves all names of a program in one walk, before it is compiled. */
export class Scopes {
  readonly main: FunctionScope = scopeIn(undefined);
  readonly #references = new Map<Identifier, Reference>();
  readonly #declared = new Map<Identifier | FunctionNode, Variable>();
  readonly #functions = new Map<FunctionNode, FunctionScope>();
  #blocks: Map<string, Variable>[] = [];
  #functionOfBlock = new Map<Map<string, Variable>, FunctionScope>();
  #scope = this.main;

  constructor(program: readonly Statement[]) {
    this.#block(program);
  }

  referenceOf = (name: Identifier): Reference => this.#references.get(name) ?? GLOBAL;
  /** The variable that a name declares; for a method, its `self`. */
  variableOf = (name: Identifier | FunctionNode): Variable => this.#declared.get(name) as Variable;
  scopeOf = (node: FunctionNode): FunctionScope => this.#functions.get(node) as FunctionScope;

  /** `names` are parameters or loop variables. `last` is the `until` condition, which sees the block's locals. */
  #block(body: readonly Statement[], names: readonly Identifier[] = [], last?: Expression): void {
    const block = new Map<string, Variable>();
    this.#blocks.push(block);
    this.#functionOfBlock.set(block, this.#scope);
    for (const name of names) this.#declare(name, name.name);
    for (const statement of body) this.#statement(statement);
    if (last) this.#expression(last);
    this.#blocks.pop();
  }

  #declare(node: Identifier | FunctionNode, name: string): void {
    const variable = { slot: this.#scope.slots++, isCaptured: false };
    this.#declared.set(node, variable);
    this.#blocks.at(-1)?.set(name, variable);
  }

  #statement(node: Statement): void {
    switch (node.type) {
      case "LocalStatement":
        this.#expressions(node.init);
        for (const name of node.variables) this.#declare(name, name.name);
        return;
      case "AssignmentStatement":
        this.#expressions(node.init);
        this.#expressions(node.variables);
        return;
      case "FunctionDeclaration":
        if (node.isLocal && node.identifier?.type === "Identifier")
          this.#declare(node.identifier, node.identifier.name);
        else if (node.identifier) this.#expression(node.identifier);
        this.#function(node);
        return;
      case "ForNumericStatement":
        this.#expressions([node.start, node.end, ...(node.step ? [node.step] : [])]);
        this.#block(node.body, [node.variable]);
        return;
      case "ForGenericStatement":
        this.#expressions(node.iterators);
        this.#block(node.body, node.variables);
        return;
      case "CallStatement":
        this.#expression(node.expression);
        return;
      case "IfStatement":
        for (const clause of node.clauses) this.#clause(clause);
        return;
      case "WhileStatement":
        this.#expression(node.condition);
        this.#block(node.body);
        return;
      case "RepeatStatement":
        this.#block(node.body, [], node.condition);
        return;
      case "DoStatement":
        this.#block(node.body);
        return;
      case "ReturnStatement":
        this.#expressions(node.arguments);
        return;
      case "BreakStatement":
        return;
    }
  }

  #clause(clause: Clause): void {
    if (clause.type !== "ElseClause") this.#expression(clause.condition);
    this.#block(clause.body);
  }

  #expressions(nodes: readonly Expression[]): void {
    for (const node of nodes) this.#expression(node);
  }

  #expression(node: Expression): void {
    switch (node.type) {
      case "Identifier":
        this.#references.set(node, this.#resolve(node.name));
        return;
      case "FunctionDeclaration":
        this.#function(node);
        return;
      case "MemberExpression":
        this.#expression(node.base);
        return;
      case "IndexExpression":
        this.#expressions([node.base, node.index]);
        return;
      case "CallExpression":
        this.#expressions([node.base, ...node.arguments]);
        return;
      case "TableCallExpression":
        this.#expressions([node.base, node.arguments]);
        return;
      case "StringCallExpression":
        this.#expression(node.base);
        return;
      case "TableConstructorExpression":
        for (const field of node.fields) {
          if (field.type === "TableKey") this.#expression(field.key);
          this.#expression(field.value);
        }
        return;
      case "BinaryExpression":
      case "LogicalExpression":
        this.#expressions([node.left, node.right]);
        return;
      case "UnaryExpression":
        this.#expression(node.argument);
        return;
      default:
        return;
    }
  }

  #function(node: FunctionNode): void {
    const outer = this.#scope;
    this.#scope = scopeIn(outer);
    this.#functions.set(node, this.#scope);
    const block = new Map<string, Variable>();
    this.#blocks.push(block);
    this.#functionOfBlock.set(block, this.#scope);
    if (isMethod(node)) this.#declare(node, "self");
    this.#block(
      node.body,
      node.parameters.filter((parameter) => parameter.type === "Identifier"),
    );
    this.#blocks.pop();
    this.#scope = outer;
  }

  #resolve(name: string): Reference {
    const block = this.#blocks.findLast((names) => names.has(name));
    const variable = block?.get(name);
    if (!block || !variable) return GLOBAL;
    return capture(this.#scope, this.#functionOfBlock.get(block) as FunctionScope, variable);
  }
}

/** Whether the function is declared like `a.b:c()`, and so has the implicit parameter `self`. */
export const isMethod = (node: FunctionNode): boolean =>
  node.identifier?.type === "MemberExpression" && node.identifier.indexer === ":";

const scopeIn = (parent: FunctionScope | undefined): FunctionScope => ({ parent, captures: [], slots: 0 });

/** Adds the variable to the captures of every function between its declaration and its use. */
function capture(scope: FunctionScope, owner: FunctionScope, variable: Variable): Reference {
  if (scope === owner) return { kind: "local", variable };
  variable.isCaptured = true;
  const outer = capture(scope.parent as FunctionScope, owner, variable);
  const known = scope.captures.findIndex((other) => isSame(other, outer));
  if (known >= 0) return { kind: "captured", index: known };
  scope.captures.push(outer);
  return { kind: "captured", index: scope.captures.length - 1 };
}

function isSame(a: Reference, b: Reference): boolean {
  if (a.kind === "local" && b.kind === "local") return a.variable === b.variable;
  return a.kind === "captured" && b.kind === "captured" && a.index === b.index;
}
