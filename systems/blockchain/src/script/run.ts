/** The script interpreter's main loop: executes one script on a stack. */
import { Machine, type Mode, type ScriptContext, ScriptFailure } from "./machine.ts";
import { isDisabled, op } from "./opcodes.ts";
import { operations } from "./operations.ts";
import { isMinimalPush, ScriptCursor } from "./parse.ts";
import { MAX_SCRIPT_SIZE } from "./programs.ts";
import type { ScriptResult } from "./script-error.ts";

const MAX_OPS_PER_SCRIPT = 201;
const MAX_STACK_SIZE = 1000;
const MAX_SCRIPT_ELEMENT_SIZE = 520;

/** Runs one script on a stack, which it changes. */
export function runScript(script: Buffer, stack: Buffer[], context: ScriptContext, mode: Mode): ScriptResult {
  const machine = new Machine(script, stack, context, mode);
  if (machine.version !== "tapscript" && script.length > MAX_SCRIPT_SIZE) return "SCRIPT_SIZE";
  try {
    return runAll(machine) ?? (machine.isBalanced ? undefined : "UNBALANCED_CONDITIONAL");
  } catch (error) {
    if (error instanceof ScriptFailure) return error.reason;
    throw error;
  }
}

function runAll(machine: Machine): ScriptResult {
  const cursor = new ScriptCursor(machine.script);
  for (; !cursor.atEnd; machine.position++) {
    if (!cursor.next()) return "BAD_OPCODE";
    machine.code = cursor.code;
    machine.offset = cursor.offset;
    const error = checkLimits(machine, cursor) ?? step(machine, cursor);
    if (error !== undefined) return error;
    if (machine.stack.length + machine.altStack.length > MAX_STACK_SIZE) return "STACK_SIZE";
  }
  return undefined;
}

/** Checks the limits that also apply to skipped opcodes. */
function checkLimits(machine: Machine, { code, data }: ScriptCursor): ScriptResult {
  if (data !== undefined && data.length > MAX_SCRIPT_ELEMENT_SIZE) return "PUSH_SIZE";
  if (machine.version === "tapscript") return undefined;
  if (code > op.OP_16 && ++machine.opCount > MAX_OPS_PER_SCRIPT) return "OP_COUNT";
  if (isDisabled(code)) return "DISABLED_OPCODE";
  if (code === op.OP_CODESEPARATOR && machine.version === "base" && machine.has("CONST_SCRIPTCODE")) {
    return "OP_CODESEPARATOR";
  }
  return undefined;
}

function step(machine: Machine, { code, data }: ScriptCursor): ScriptResult {
  const { isExecuting } = machine;
  if (data !== undefined) {
    if (!isExecuting) return undefined;
    if (machine.has("MINIMALDATA") && !isMinimalPush(code, data)) return "MINIMALDATA";
    machine.push(data);
    return undefined;
  }
  // OP_IF to OP_ENDIF are processed even in skipped parts. OP_VERIF and OP_VERNOTIF are within that range and are
  // always invalid.
  if (!isExecuting && (code < op.OP_IF || code > op.OP_ENDIF)) return undefined;
  const operation = operations[code];
  return operation === undefined ? "BAD_OPCODE" : (operation(machine) ?? undefined);
}
