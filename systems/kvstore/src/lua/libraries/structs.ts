/**
 * Lua's `struct`: converts values to and from the bytes of C types, according to a format such as `>I4`.
 *
 * `b h l i` are signed integers, `B H L I T` unsigned ones, and `f d` floats. `c` is a string of fixed length, `s` a
 * zero-terminated one, and `x` a padding byte. `<`, `=` and `>` set the byte order, and `!` sets the alignment.
 */
import type { Arguments, Library } from "../arguments.ts";
import type { Value } from "../values.ts";

interface Field {
  readonly letter: string;
  readonly size: number;
  readonly isBig: boolean;
  readonly alignment: number;
}

const SIZES: Readonly<Record<string, number>> = { b: 1, B: 1, h: 2, H: 2, l: 8, L: 8, T: 8, f: 4, d: 8, x: 1 };
const MAX_INTEGER_BYTES = 32;

function* parseFormat(args: Arguments, format: string): Generator<Field> {
  let [isBig, alignment] = [false, 1];
  for (const [whole, letter = "", digits = ""] of format.matchAll(/([\s\S])(\d*)/g)) {
    const given = digits === "" ? undefined : Number(digits);
    if (letter === ">" || letter === "<" || letter === "=") isBig = letter === ">";
    else if (letter === "!") alignment = given ?? 8;
    else if (letter === " ") continue;
    else {
      const size =
        letter === "i" || letter === "I"
          ? (given ?? 4)
          : letter === "c"
            ? (given ?? 1)
            : letter === "s"
              ? 0
              : SIZES[letter];
      if (size === undefined) throw args.machine.error(`invalid format option '${whole[0]}'`);
      if ("iI".includes(letter) && size > MAX_INTEGER_BYTES)
        throw args.machine.error(`integral size ${size} is larger than limit of ${MAX_INTEGER_BYTES}`);
      yield { letter, size, isBig, alignment };
    }
  }
}

/** How many bytes of padding precede a field, so that it is aligned. */
function paddingAt(offset: number, { letter, size, alignment }: Field): number {
  const to = "csx".includes(letter) ? 1 : Math.min(size, alignment);
  return to > 1 ? (to - (offset % to)) % to : 0;
}

function integerBytes(value: number, { size, isBig }: Field): Buffer {
  const bytes = Buffer.alloc(size);
  let rest = BigInt.asUintN(size * 8, BigInt(Math.trunc(value)));
  for (let i = 0; i < size; i++, rest >>= 8n) bytes[isBig ? size - 1 - i : i] = Number(rest & 255n);
  return bytes;
}

function integerIn(bytes: Buffer, { letter, size, isBig }: Field): number {
  let value = 0n;
  for (let i = 0; i < size; i++) value = (value << 8n) | BigInt(bytes[isBig ? i : size - 1 - i] ?? 0);
  return Number("bhli".includes(letter) ? BigInt.asIntN(size * 8, value) : value);
}

function floatBytes(value: number, { size, isBig }: Field): Buffer {
  const bytes = Buffer.alloc(size);
  if (size === 4) bytes.writeFloatBE(value);
  else bytes.writeDoubleBE(value);
  return isBig ? bytes : bytes.reverse();
}

function textBytes(args: Arguments, position: number, { letter, size }: Field): Buffer {
  const text = args.text(position);
  if (letter === "s") return Buffer.from(`${text}\0`, "latin1");
  const length = size === 0 ? text.length : size;
  if (text.length < length) throw args.error(position, "string too short");
  return Buffer.from(text.slice(0, length), "latin1");
}

function pack(args: Arguments): readonly Value[] {
  const parts: Buffer[] = [];
  let [position, offset] = [1, 0];
  for (const field of parseFormat(args, args.text(1))) {
    const { letter } = field;
    const bytes =
      letter === "x"
        ? Buffer.alloc(1)
        : "cs".includes(letter)
          ? textBytes(args, ++position, field)
          : "fd".includes(letter)
            ? floatBytes(args.number(++position), field)
            : integerBytes(args.number(++position), field);
    const padding = paddingAt(offset, field);
    offset += padding + bytes.length;
    args.machine.checkStringLength(offset);
    parts.push(Buffer.alloc(padding), bytes);
  }
  return [Buffer.concat(parts).toString("latin1")];
}

function unpack(args: Arguments): readonly Value[] {
  const bytes = Buffer.from(args.text(2), "latin1");
  const values: Value[] = [];
  let at = args.integer(3, 1) - 1;
  if (at < 0) throw args.error(3, "offset must be 1 or greater");
  for (const field of parseFormat(args, args.text(1))) {
    const { letter } = field;
    at += paddingAt(at, field);
    const size =
      letter === "s"
        ? bytes.indexOf(0, at) - at
        : letter === "c" && field.size === 0
          ? Number(values.pop())
          : field.size;
    if (!(size >= 0 && at + size <= bytes.length)) throw args.machine.error("data string too short");
    const part = bytes.subarray(at, at + size);
    at += letter === "s" ? size + 1 : size;
    if (letter === "x") continue;
    if ("cs".includes(letter)) values.push(part.toString("latin1"));
    else if ("fd".includes(letter)) {
      const ordered = field.isBig ? part : Buffer.from(part).reverse();
      values.push(size === 4 ? ordered.readFloatBE() : ordered.readDoubleBE());
    } else values.push(integerIn(part, field));
  }
  return [...values, at + 1];
}

export const STRUCT_LIBRARY: Library = {
  pack,
  unpack,
  size: (args) => {
    let size = 0;
    for (const field of parseFormat(args, args.text(1))) {
      if (field.letter === "s" || (field.letter === "c" && field.size === 0))
        throw args.error(1, "variable-size format in 'size'");
      size += paddingAt(size, field) + field.size;
    }
    return [size];
  },
};
