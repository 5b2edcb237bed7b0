/** Redis Cluster's hash slots: which slot a key is in, and sets of slots. */

export const SLOTS = 16_384;

/** Both ends belong to it. */
export type SlotRange = readonly [first: number, last: number];

/** In order, without overlaps. */
export type SlotRanges = readonly SlotRange[];

const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;

/** CRC-16/XMODEM, whose polynomial is 0x1021. */
const CRC_TABLE = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
  return crc;
});

function crc16(bytes: Uint8Array, start: number, end: number): number {
  let crc = 0;
  for (let i = start; i < end; i++)
    crc = ((crc << 8) & 0xffff) ^ (CRC_TABLE[(crc >> 8) ^ (bytes[i] as number)] as number);
  return crc;
}

/** If there is anything between the key's first `{` and the next `}`, only that hash tag counts. */
export function slotOf(key: Uint8Array): number {
  const { length } = key;
  let open = 0;
  while (open < length && key[open] !== OPENING_BRACE) open++;
  let close = open + 1;
  while (close < length && key[close] !== CLOSING_BRACE) close++;
  const hasTag = close < length && close > open + 1;
  return (hasTag ? crc16(key, open + 1, close) : crc16(key, 0, length)) & (SLOTS - 1);
}

export const countSlots = (ranges: SlotRanges): number =>
  ranges.reduce((count, [first, last]) => count + last - first + 1, 0);

export const hasSlot = (ranges: SlotRanges, slot: number): boolean =>
  ranges.some(([first, last]) => first <= slot && slot <= last);

/** For lookups in constant time: 1 at each of the slots, else 0. */
export function slotTable(ranges: SlotRanges): Uint8Array {
  const table = new Uint8Array(SLOTS);
  for (const [first, last] of ranges) table.fill(1, first, last + 1);
  return table;
}

/** The slots of the first set that are not in the second. */
export function without(ranges: SlotRanges, removed: SlotRanges): SlotRanges {
  return ranges.flatMap(([first, last]) => {
    const rest: SlotRange[] = [];
    let next = first;
    for (const [from, to] of removed) {
      if (to < next || from > last) continue;
      if (from > next) rest.push([next, from - 1]);
      next = to + 1;
    }
    return next <= last ? [...rest, [next, last] as const] : rest;
  });
}

export const intersection = (a: SlotRanges, b: SlotRanges): SlotRanges => without(a, without(a, b));

export function highestSlots(ranges: SlotRanges, count: number): SlotRanges {
  const taken: SlotRange[] = [];
  let left = count;
  for (const [first, last] of ranges.toReversed()) {
    if (left > 0) taken.unshift([Math.max(first, last - left + 1), last]);
    left -= last - first + 1;
  }
  return taken;
}
