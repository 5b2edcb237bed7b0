/** As much of Protocol Buffers as etcd's messages need: varints, and fields with a length. */

type Value = string | number | bigint | Fields;

/** A message, by field number. A list is a repeated field. */
export interface Fields {
  readonly [number: number]: Value | readonly Value[];
}

function varint(value: bigint): number[] {
  const rest = BigInt.asUintN(64, value);
  return rest < 0x80n ? [Number(rest)] : [Number(rest & 0x7fn) | 0x80, ...varint(rest >> 7n)];
}

function encodeField(number: number, value: Value): Buffer {
  if (typeof value === "number" || typeof value === "bigint")
    return Buffer.from([...varint(BigInt(number << 3)), ...varint(BigInt(value))]);
  const bytes = typeof value === "string" ? Buffer.from(value) : encode(value);
  return Buffer.concat([Buffer.from([...varint(BigInt((number << 3) | 2)), ...varint(BigInt(bytes.length))]), bytes]);
}

export function encode(fields: Fields): Buffer {
  const parts = Object.entries(fields).flatMap(([number, values]: [string, Value | readonly Value[]]) =>
    ((Array.isArray(values) ? values : [values]) as Value[]).map((value) => encodeField(Number(number), value)),
  );
  return Buffer.concat(parts);
}

/** The bytes of each occurrence of a field. */
export function fieldsOf(message: Buffer = Buffer.alloc(0), number: number): Buffer[] {
  const found: Buffer[] = [];
  let offset = 0;
  const next = (): number => {
    let value = 0;
    for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80) {
      byte = message[offset++] ?? 0;
      value += (byte & 0x7f) * scale;
    }
    return value;
  };
  while (offset < message.length) {
    const tag = next();
    let start = offset;
    const size = next();
    if ((tag & 7) === 2) [start, offset] = [offset, offset + size];
    if (tag >>> 3 === number) found.push(message.subarray(start, offset));
  }
  return found;
}

/** Follows a path of field numbers into nested messages. */
export const fieldOf = (message: Buffer | undefined, ...path: readonly number[]): Buffer | undefined =>
  path.reduce((outer: Buffer | undefined, number) => fieldsOf(outer, number)[0], message);

/** An `int64`; 0 if the field is absent. */
export function bigintOf(message: Buffer | undefined, ...path: readonly number[]): bigint {
  const bytes = [...(fieldOf(message, ...path) ?? [])];
  return BigInt.asIntN(
    64,
    bytes.reduceRight((sum, byte) => (sum << 7n) | BigInt(byte & 0x7f), 0n),
  );
}

export const numberOf = (message: Buffer | undefined, ...path: readonly number[]): number =>
  Number(bigintOf(message, ...path));

export const textOf = (message: Buffer | undefined, ...path: readonly number[]): string =>
  fieldOf(message, ...path)?.toString() ?? "";
