/**
 * Runs scripts. `verifyScript` decides whether an input may spend an output: it checks the input's script and witness
 * against the output's script, for every kind of output.
 *
 * The order of the checks is Bitcoin Core's. A script may fail in more than one way, and the published tests expect the
 * first error.
 */
import type { Checker } from "./checker.ts";
import { scriptFlag } from "./flags.ts";
import { isTrue, type ScriptContext } from "./machine.ts";
import { isPushOnly, pushOf } from "./parse.ts";
import { isPayToScriptHash, type WitnessProgram, witnessProgram } from "./programs.ts";
import { runScript } from "./run.ts";
import type { ScriptResult } from "./script-error.ts";
import { verifyWitnessProgram } from "./witness.ts";

export interface ScriptInput {
  /** The input's script. */
  readonly script: Buffer;
  readonly witness: readonly Buffer[];
  /** The script of the output that is spent. */
  readonly spent: Buffer;
}

/** Decides whether an input may spend an output. Undefined if it may, or else why not. */
export function verifyScript(input: ScriptInput, flags: number, checker: Checker): ScriptResult {
  const { script, spent } = input;
  const context = { flags, checker };
  if (flags & scriptFlag.SIGPUSHONLY && !isPushOnly(script)) return "SIG_PUSHONLY";
  const stack: Buffer[] = [];
  const inputError = script.length === 0 ? undefined : runScript(script, stack, context, "base");
  if (inputError !== undefined) return inputError;
  const pushed = flags & scriptFlag.P2SH && isPayToScriptHash(spent) ? [...stack] : undefined;
  const error = runScript(spent, stack, context, "base") ?? needTrue(stack);
  if (error !== undefined) return error;
  return pushed === undefined ? verifyDirect(input, stack, context) : verifyScriptHash(input, pushed, context);
}

const needTrue = (stack: readonly Buffer[]): ScriptResult => {
  const top = stack.at(-1);
  return top === undefined || !isTrue(top) ? "EVAL_FALSE" : undefined;
};

const programOf = (script: Buffer, flags: number): WitnessProgram | undefined =>
  flags & scriptFlag.WITNESS ? witnessProgram(script) : undefined;

/** Checks an output that is not P2SH. `left` is what the scripts left on the stack. */
function verifyDirect(input: ScriptInput, left: readonly Buffer[], context: ScriptContext): ScriptResult {
  const program = programOf(input.spent, context.flags);
  if (program === undefined) return verifyNoWitness(input, left, context);
  return input.script.length > 0 ? "WITNESS_MALLEATED" : verifyWitnessProgram(program, input.witness, context);
}

/** BIP 16: the last item that the input pushes is itself a script. It runs on the other items. */
function verifyScriptHash(input: ScriptInput, stack: Buffer[], context: ScriptContext): ScriptResult {
  if (!isPushOnly(input.script)) return "SIG_PUSHONLY";
  // The stack can't be empty: the output's script has just hashed this item.
  const redeem = stack.pop() as Buffer;
  const error = runScript(redeem, stack, context, "base") ?? needTrue(stack);
  if (error !== undefined) return error;
  const program = programOf(redeem, context.flags);
  if (program === undefined) return verifyNoWitness(input, stack, context);
  if (!input.script.equals(pushOf(redeem))) return "WITNESS_MALLEATED_P2SH";
  return verifyWitnessProgram(program, input.witness, context, true);
}

function verifyNoWitness(input: ScriptInput, left: readonly Buffer[], { flags }: ScriptContext): ScriptResult {
  if (flags & scriptFlag.CLEANSTACK && left.length !== 1) return "CLEANSTACK";
  return flags & scriptFlag.WITNESS && input.witness.length > 0 ? "WITNESS_UNEXPECTED" : undefined;
}
