/**
 * A compiled expression. Most are variables or constants, and calling a closure for one costs several times as much as
 * reading it. So those are data, which `read` interprets.
 */
import type { Box, Evaluate, Frame } from "./frame.ts";
import type { Reference } from "./scopes.ts";
import type { Value } from "./values.ts";

type Kind = "constant" | "local" | "boxed" | "captured" | "computed";

/** One class for all kinds, so that V8 can inline `read`. */
export class Operand {
  readonly #kind: Kind;
  /** The constant, the index of the variable, or the closure. */
  readonly #content: Value | Evaluate;

  private constructor(kind: Kind, content: Value | Evaluate) {
    this.#kind = kind;
    this.#content = content;
  }

  static constant(value: Value): Operand {
    return new Operand("constant", value);
  }

  static variable(reference: Exclude<Reference, { kind: "global" }>): Operand {
    if (reference.kind === "captured") return new Operand("captured", reference.index);
    return new Operand(reference.variable.isCaptured ? "boxed" : "local", reference.variable.slot);
  }

  static computed(evaluate: Evaluate): Operand {
    return new Operand("computed", evaluate);
  }

  read(frame: Frame): Value {
    const content = this.#content;
    switch (this.#kind) {
      case "local":
        return frame.slots[content as number] as Value;
      case "constant":
        return content as Value;
      case "computed":
        return (content as Evaluate)(frame);
      case "captured":
        return (frame.captured[content as number] as Box).value;
      case "boxed":
        return (frame.slots[content as number] as Box).value;
    }
  }
}
