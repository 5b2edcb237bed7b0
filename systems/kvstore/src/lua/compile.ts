/**
 * Compiles Lua 5.1 to closures: each node of the syntax tree (ast.ts) becomes a function of the call's stack frame
 * (frame.ts). No JavaScript source is generated from a script, so a script can only reach Lua values.
 */
import {
  type Assignment,
  type Call,
  type Clause,
  type Expression,
  type FunctionNode,
  type Identifier,
  type Local,
  nodeCountUpTo,
  parse,
  type Statement,
  type TableNode,
} from "./ast.ts";
import {
  type Box,
  BREAK,
  boxOf,
  constant,
  describe,
  type Evaluate,
  type EvaluateAll,
  type Frame,
  isMultiValue,
  type Run,
  setterOf,
} from "./frame.ts";
import { genericFor, numericFor, repeatLoop, whileLoop } from "./loops.ts";
import type { Machine } from "./machine.ts";
import { assign, BINARY, call, index, UNARY } from "./operators.ts";
import { isMethod, type Reference, Scopes } from "./scopes.ts";
import { block, valuesAndRest, valuesOf } from "./sequences.ts";
import { LuaTable } from "./table.ts";
import { isTrue, LuaError, type LuaFunction, NOTHING, type Value } from "./values.ts";

type Field = Extract<Expression, { type: "MemberExpression" | "IndexExpression" }>;
type Target = Identifier | Field;

/** Returns the program as a function. Throws a LuaError if the source is invalid, or has too many nodes. */
export function compile(
  source: string,
  name: string,
  machine: Machine,
  globals: LuaTable,
  nodes = nodeCountUpTo(),
): LuaFunction {
  try {
    const program = parse(source, name, nodes);
    const scopes = new Scopes(program);
    return new Compiler(scopes, machine, globals).main(program);
  } catch (error) {
    if (error instanceof RangeError) throw new LuaError(`${name}:1: chunk has too many syntax levels`);
    throw error;
  }
}

class Compiler {
  readonly #scopes: Scopes;
  readonly #machine: Machine;
  readonly #globals: LuaTable;

  constructor(scopes: Scopes, machine: Machine, globals: LuaTable) {
    this.#scopes = scopes;
    this.#machine = machine;
    this.#globals = globals;
  }

  main(program: readonly Statement[]): LuaFunction {
    const run = this.#block(program);
    const { slots } = this.#scopes.main;
    return (args) => run({ slots: new Array(slots), captured: [], rest: args }) ?? NOTHING;
  }

  #block(body: readonly Statement[]): Run {
    const statements = body.map((statement) => this.#statement(statement));
    const lines = body.map(({ loc }) => loc.start.line);
    return block(this.#machine, statements, lines);
  }

  #statement(node: Statement): Run {
    switch (node.type) {
      case "LocalStatement":
        return this.#local(node);
      case "AssignmentStatement":
        return this.#assignment(node);
      case "CallStatement": {
        const evaluate = this.#call(node.expression);
        return (frame) => {
          evaluate(frame);
          return undefined;
        };
      }
      case "FunctionDeclaration":
        return this.#namedFunction(node);
      case "IfStatement":
        return this.#if(node.clauses);
      case "WhileStatement":
        return whileLoop(this.#machine, this.#condition(node.condition), this.#block(node.body));
      case "RepeatStatement":
        return repeatLoop(this.#machine, this.#block(node.body), this.#condition(node.condition));
      case "ForNumericStatement":
        return numericFor(
          this.#machine,
          [node.start, node.end, ...(node.step ? [node.step] : [])].map((bound) => this.#expression(bound)),
          setterOf(this.#scopes.variableOf(node.variable)),
          this.#block(node.body),
        );
      case "ForGenericStatement":
        return genericFor(
          this.#machine,
          this.#expressionList(node.iterators),
          node.variables.map((name) => setterOf(this.#scopes.variableOf(name))),
          this.#block(node.body),
        );
      case "DoStatement":
        return this.#block(node.body);
      case "ReturnStatement":
        return this.#expressionList(node.arguments);
      case "BreakStatement":
        return () => BREAK;
    }
  }

  #local({ variables, init }: Local): Run {
    const declare = variables.map((name) => setterOf(this.#scopes.variableOf(name)));
    const [first] = declare;
    if (first && declare.length === 1 && init.length === 1) {
      const evaluate = this.#expression(init[0] as Expression);
      return (frame) => {
        first(frame, evaluate(frame));
        return undefined;
      };
    }
    const values = this.#expressionList(init);
    return (frame) => {
      const found = values(frame);
      for (let i = 0; i < declare.length; i++) declare[i]?.(frame, found[i]);
      return undefined;
    };
  }

  #assignment({ variables, init }: Assignment): Run {
    const [only] = variables;
    if (only && variables.length === 1 && init.length === 1)
      return this.#assignOne(only, this.#expression(init[0] as Expression));
    const targets = variables.map((target) => this.#target(target));
    const values = this.#expressionList(init);
    return (frame) => {
      const setters = targets.map((target) => target(frame));
      const found = values(frame);
      for (let i = 0; i < setters.length; i++) setters[i]?.(found[i]);
      return undefined;
    };
  }

  /** The expressions of the left side are evaluated before the right side, and the value is assigned last. */
  #assignOne(node: Target, value: Evaluate): Run {
    if (node.type === "Identifier") {
      const set = this.#assigner(node);
      return (frame) => void set(frame, value(frame));
    }
    const [base, key, label] = this.#field(node);
    return (frame) => void assign(this.#machine, base(frame), key(frame), value(frame), label);
  }

  /** Compiles one target of a multiple assignment. All targets are evaluated first, each to a setter for its value. */
  #target(node: Target) {
    if (node.type === "Identifier") {
      const set = this.#assigner(node);
      return (frame: Frame) => (value: Value) => set(frame, value);
    }
    const [base, key, label] = this.#field(node);
    return (frame: Frame) => {
      const [object, at] = [base(frame), key(frame)];
      return (value: Value) => assign(this.#machine, object, at, value, label);
    };
  }

  /** Compiles the `a` and `b` of `a[b]` or `a.b`. `label` describes `a` in error messages. */
  #field(node: Field): readonly [base: Evaluate, key: Evaluate, label: string] {
    const key = node.type === "MemberExpression" ? constant(node.identifier.name) : this.#expression(node.index);
    return [this.#expression(node.base), key, describe(node.base, this.#scopes.referenceOf)];
  }

  #assigner(name: Identifier): (frame: Frame, value: Value) => void {
    const reference = this.#scopes.referenceOf(name);
    if (reference.kind === "captured")
      return ({ captured }, value) => {
        (captured[reference.index] as Box).value = value;
      };
    if (reference.kind === "global") return (_, value) => assign(this.#machine, this.#globals, name.name, value);
    const { variable } = reference;
    return ({ slots }, value) => {
      if (variable.isCaptured) (slots[variable.slot] as Box).value = value;
      else slots[variable.slot] = value;
    };
  }

  #namedFunction(node: FunctionNode): Run {
    const make = this.#function(node);
    if (node.isLocal && node.identifier?.type === "Identifier") {
      const variable = this.#scopes.variableOf(node.identifier);
      const declare = setterOf(variable);
      return (frame) => {
        // Declare the variable first, since the function may call itself.
        declare(frame, undefined);
        const closure = make(frame);
        if (variable.isCaptured) (frame.slots[variable.slot] as Box).value = closure;
        else frame.slots[variable.slot] = closure;
        return undefined;
      };
    }
    return this.#assignOne(node.identifier as Target, make);
  }

  #if(clauses: readonly Clause[]): Run {
    const rows = clauses.map((clause) => ({
      holds: clause.type === "ElseClause" ? () => true : this.#condition(clause.condition),
      run: this.#block(clause.body),
    }));
    return (frame) => {
      for (const { holds, run } of rows) if (holds(frame)) return run(frame);
      return undefined;
    };
  }

  #condition(node: Expression): (frame: Frame) => boolean {
    const evaluate = this.#expression(node);
    return (frame) => isTrue(evaluate(frame));
  }

  /** All values of a list of expressions. Only the last expression may have several. */
  #expressionList(nodes: readonly Expression[]): EvaluateAll {
    const last = nodes.at(-1);
    const rest = last && isMultiValue(last) ? this.#multiValue(last) : undefined;
    const expressions = (rest ? nodes.slice(0, -1) : nodes).map((node) => this.#expression(node));
    return rest ? valuesAndRest(expressions, rest) : valuesOf(expressions);
  }

  #multiValue(node: Expression): EvaluateAll {
    return node.type === "VarargLiteral" ? ({ rest }) => rest : this.#call(node as Call);
  }

  #expression(node: Expression): Evaluate {
    switch (node.type) {
      case "StringLiteral":
      case "NumericLiteral":
      case "BooleanLiteral":
        return constant(node.value);
      case "NilLiteral":
        return constant(undefined);
      case "VarargLiteral":
        return ({ rest }) => rest[0];
      case "Identifier":
        return this.#variable(node, this.#scopes.referenceOf(node));
      case "FunctionDeclaration":
        return this.#function(node);
      case "MemberExpression":
      case "IndexExpression":
        return this.#index(node);
      case "TableConstructorExpression":
        return this.#table(node);
      case "UnaryExpression": {
        const run = UNARY.get(node.operator) as NonNullable<ReturnType<typeof UNARY.get>>;
        const value = this.#expression(node.argument);
        return (frame) => run(this.#machine, value(frame));
      }
      case "BinaryExpression": {
        const run = BINARY.get(node.operator) as NonNullable<ReturnType<typeof BINARY.get>>;
        const [left, right] = [this.#expression(node.left), this.#expression(node.right)];
        return (frame) => run(this.#machine, left(frame), right(frame));
      }
      case "LogicalExpression": {
        const [left, right] = [this.#expression(node.left), this.#expression(node.right)];
        const shortCircuitsOn = node.operator === "or";
        return (frame) => {
          const value = left(frame);
          return isTrue(value) === shortCircuitsOn ? value : right(frame);
        };
      }
      default: {
        const evaluate = this.#call(node);
        return (frame) => evaluate(frame)[0];
      }
    }
  }

  #variable({ name }: Identifier, reference: Reference): Evaluate {
    if (reference.kind === "captured") return ({ captured }) => (captured[reference.index] as Box).value;
    if (reference.kind === "global") return () => index(this.#machine, this.#globals, name);
    const { variable } = reference;
    if (variable.isCaptured) return ({ slots }) => (slots[variable.slot] as Box).value;
    return ({ slots }) => slots[variable.slot] as Value;
  }

  #index(node: Field): Evaluate {
    const [base, key, label] = this.#field(node);
    return (frame) => {
      const object = base(frame);
      if (object instanceof LuaTable && !object.metatable) return object.get(key(frame));
      return index(this.#machine, object, key(frame), label);
    };
  }

  #table({ fields }: TableNode): Evaluate {
    const last = fields.at(-1);
    const rest = last?.type === "TableValue" && isMultiValue(last.value) ? this.#multiValue(last.value) : undefined;
    const initializers = (rest ? fields.slice(0, -1) : fields).map((field) => {
      const value = this.#expression(field.value);
      if (field.type === "TableKey") return { key: this.#expression(field.key), value };
      return { key: field.type === "TableKeyString" ? constant(field.key.name) : undefined, value };
    });
    return (frame) => {
      const table = new LuaTable();
      const items: Value[] = [];
      for (const { key, value } of initializers)
        if (key) assign(this.#machine, table, key(frame), value(frame));
        else items.push(value(frame));
      if (rest) for (const value of rest(frame)) items.push(value);
      table.setItems(items);
      return table;
    };
  }

  #call(node: Call): EvaluateAll {
    const machine = this.#machine;
    const { line } = node.loc.start;
    const args =
      node.type === "CallExpression"
        ? this.#expressionList(node.arguments)
        : this.#expressionList([node.type === "TableCallExpression" ? node.arguments : node.argument]);
    const { base } = node;
    const label = describe(base, this.#scopes.referenceOf);
    const run = (callee: Value, values: readonly Value[]): readonly Value[] => {
      machine.line = line;
      const results = call(machine, callee, values, label);
      // Restore the line number, which the callee has changed.
      machine.line = line;
      return results;
    };
    if (base.type === "MemberExpression" && base.indexer === ":") {
      const object = this.#expression(base.base);
      return (frame) => {
        const self = object(frame);
        return run(index(machine, self, base.identifier.name), [self, ...args(frame)]);
      };
    }
    const callee = this.#expression(base);
    return (frame) => run(callee(frame), args(frame));
  }

  #function(node: FunctionNode): Evaluate {
    const machine = this.#machine;
    const scope = this.#scopes.scopeOf(node);
    const run = this.#block(node.body);
    const named = node.parameters.filter((parameter) => parameter.type === "Identifier");
    const parameters = [...(isMethod(node) ? [node] : []), ...named].map((name) =>
      setterOf(this.#scopes.variableOf(name)),
    );
    const hasRest = named.length < node.parameters.length;
    return (outer) => {
      const captured = scope.captures.map((reference) => boxOf(reference, outer));
      return (args) => {
        machine.enter();
        const rest = hasRest ? args.slice(parameters.length) : NOTHING;
        const frame: Frame = { slots: new Array(scope.slots), captured, rest };
        for (let i = 0; i < parameters.length; i++) parameters[i]?.(frame, args[i]);
        try {
          return run(frame) ?? NOTHING;
        } finally {
          machine.leave();
        }
      };
    };
  }
}
