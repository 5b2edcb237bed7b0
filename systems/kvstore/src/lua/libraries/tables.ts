/** Lua's standard library `table`. */
import type { Arguments, Library } from "../arguments.ts";
import { call, isLess } from "../operators.ts";
import { isTrue, toText, typeOf, type Value } from "../values.ts";

function concat(args: Arguments): readonly Value[] {
  const table = args.table(1);
  const separator = args.at(2) === undefined ? "" : args.text(2);
  const [from, to] = [args.integer(3, 1), args.integer(4, table.length)];
  const parts: string[] = [];
  let length = 0;
  for (let at = from; at <= to; at++) {
    args.machine.step();
    const part = toText(table.get(at));
    if (part === undefined)
      throw args.machine.error(`invalid value (${typeOf(table.get(at))}) at index ${at} in table for 'concat'`);
    length += part.length + separator.length;
    args.machine.checkStringLength(length);
    parts.push(part);
  }
  return [parts.join(separator)];
}

function insert(args: Arguments): readonly Value[] {
  const table = args.table(1);
  if (args.values.length === 2) table.set(table.length + 1, args.at(2));
  else if (args.values.length !== 3) throw args.machine.error("wrong number of arguments to 'insert'");
  else {
    const position = args.integer(2);
    if (position >= 1 && position <= table.length) table.insertAt(position, args.at(3));
    else table.set(position, args.at(3));
  }
  return [];
}

function remove(args: Arguments): readonly Value[] {
  const table = args.table(1);
  const position = args.integer(2, table.length);
  return position < 1 || position > table.length ? [] : [table.removeAt(position)];
}

function sort(args: Arguments): readonly Value[] {
  const table = args.table(1);
  const { machine } = args;
  const order = args.at(2) === undefined ? undefined : args.function(2);
  const isBefore = (a: Value, b: Value): boolean => {
    machine.step();
    return order ? isTrue(call(machine, order, [a, b])[0]) : isLess(machine, a, b);
  };
  table.sort((a, b) => (isBefore(a, b) ? -1 : isBefore(b, a) ? 1 : 0));
  return [];
}

function maxn(args: Arguments): readonly Value[] {
  const table = args.table(1);
  let maxIndex = 0;
  for (let entry = table.next(undefined); entry; entry = table.next(entry[0])) {
    args.machine.step();
    if (typeof entry[0] === "number") maxIndex = Math.max(maxIndex, entry[0]);
  }
  return [maxIndex];
}

export const TABLE_LIBRARY: Library = {
  concat,
  insert,
  remove,
  sort,
  maxn,
  getn: (args) => [args.table(1).length],
  foreach: (args) => {
    const [table, run] = [args.table(1), args.function(2)];
    for (let entry = table.next(undefined); entry; entry = table.next(entry[0])) {
      const [result] = run(entry);
      if (result !== undefined) return [result];
    }
    return [];
  },
  foreachi: (args) => {
    const [table, run] = [args.table(1), args.function(2)];
    for (let at = 1; at <= table.length; at++) {
      const [result] = run([at, table.get(at)]);
      if (result !== undefined) return [result];
    }
    return [];
  },
};
