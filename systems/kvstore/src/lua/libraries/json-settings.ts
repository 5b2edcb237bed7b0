/**
 * The settings that a program can make for `cjson`. They only last for one run, so that scripts cannot leave anything
 * for each other.
 */
import type { Arguments, Library } from "../arguments.ts";
import type { Value } from "../values.ts";

const MAX_INT = 2 ** 31 - 1;

type NumberName = "encodeDepth" | "decodeDepth" | "digits" | "sparseRatio" | "safeLength";

function updateSetting(args: Arguments, position: number, name: NumberName, min: number, max: number): number {
  const { machine } = args;
  if (args.at(position) !== undefined) {
    const value = args.integer(position);
    if (value < min || value > max) throw args.error(position, `expected integer between ${min} and ${max}`);
    machine.json = { ...machine.json, [name]: value };
  }
  return machine.json[name];
}

const number =
  (name: NumberName, min: number, max: number) =>
  (args: Arguments): readonly Value[] => [updateSetting(args, 1, name, min, max)];

function setInvalidNumbers(args: Arguments): readonly Value[] {
  const value = args.at(1);
  if (value !== undefined) {
    if (typeof value !== "boolean" && value !== "null") throw args.error(1, "invalid option");
    args.machine.json = { ...args.machine.json, invalidNumbers: value };
  }
  return [args.machine.json.invalidNumbers];
}

function setSparse(args: Arguments): readonly Value[] {
  const isObject = args.at(1);
  if (typeof isObject === "boolean") args.machine.json = { ...args.machine.json, isSparseObject: isObject };
  const ratio = updateSetting(args, 2, "sparseRatio", 0, MAX_INT);
  return [args.machine.json.isSparseObject, ratio, updateSetting(args, 3, "safeLength", 0, MAX_INT)];
}

export const JSON_SETTERS: Library = {
  encode_max_depth: number("encodeDepth", 1, MAX_INT),
  decode_max_depth: number("decodeDepth", 1, MAX_INT),
  encode_number_precision: number("digits", 1, 16),
  encode_invalid_numbers: setInvalidNumbers,
  encode_sparse_array: setSparse,
  // There is no buffer that could be kept, so this changes nothing.
  encode_keep_buffer: (args) => [args.at(1) ?? true],
};
