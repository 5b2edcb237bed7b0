/** Parses and checks database numbers in commands such as SELECT. */
import { NO_SUCH_DB, NOT_AN_INTEGER, ReplyError } from "../reply.ts";
import { DATABASES } from "../store/databases/directory.ts";
import { parseInteger } from "../store/encoding/numbers.ts";
import { type Args, at, type CommandSpec } from "./command.ts";

const NOT_32_BITS = new ReplyError("ERR value is out of range, value must between -2147483648 and 2147483647");

export function integerIn(word: Buffer): number | ReplyError {
  const value = parseInteger(word);
  if (value === undefined) return NOT_AN_INTEGER;
  return value === BigInt.asIntN(32, value) ? Number(value) : NOT_32_BITS;
}

export const isDatabaseIndex = (index: number): boolean => index >= 0 && index < DATABASES;

export function databaseIn(word: Buffer): number | ReplyError {
  const index = integerIn(word);
  return index instanceof ReplyError || isDatabaseIndex(index) ? index : NO_SUCH_DB;
}

/** The database that is selected after this call, if it is a valid SELECT. */
export function selectedBy({ name }: Pick<CommandSpec, "name">, args: Args): number | undefined {
  const index = name === "select" ? databaseIn(at(args, 0)) : undefined;
  return index instanceof ReplyError ? undefined : index;
}
