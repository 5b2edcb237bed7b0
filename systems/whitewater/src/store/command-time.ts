/**
 * The time of day at which a command was proposed, for point-in-time recovery. Applying a command never looks at it.
 *
 * It is the first field of the command's message, with a number that no message declares. Protocol Buffers skip such a
 * field, so versions that know no times apply the same log alike.
 */

export const TIME_FIELD = 2047;
/** That field, of 64 bits. */
const TAG = [0xf9, 0x7f] as const;
const TIME_OFFSET = 1 + TAG.length;
const FIELD_BYTES = TAG.length + 8;

export function withTime(command: Uint8Array, timeMs: number): Buffer {
  const timed = Buffer.allocUnsafe(command.length + FIELD_BYTES);
  // The time overwrites this copy of the type byte.
  timed.set(command, FIELD_BYTES);
  timed[0] = command[0] ?? 0;
  [timed[1], timed[2]] = TAG;
  timed.writeDoubleLE(timeMs, TIME_OFFSET);
  return timed;
}

/** Milliseconds since 1970. Undefined for Raft's own entries, and for commands that an earlier version proposed. */
export function timeOf(command: Uint8Array): number | undefined {
  if (command.length <= FIELD_BYTES || command[1] !== TAG[0] || command[2] !== TAG[1]) return undefined;
  const timeMs = new DataView(command.buffer, command.byteOffset).getFloat64(TIME_OFFSET, true);
  return Number.isSafeInteger(timeMs) && timeMs > 0 ? timeMs : undefined;
}
