/**
 * Keccak-256, as Ethereum uses it (padding 0x01, not SHA-3's 0x06).
 *
 * Lanes 1, 2, 8, 12, 17 and 20 are kept inverted, which spares most of the negations ("lane complementing" in the
 * Keccak implementation overview). Each round reads its lanes from one place and writes them to another: 25 locals
 * would not fit into a processor's registers, and V8 would move them to and from the stack more often.
 */
import { swap } from "./word";

/** The lanes, with room for a last v128. */
const state = memory.data(208, 8);
const other = memory.data(200, 8);
/** The parity of each column. */
const columns = memory.data(40, 8);
const constants = memory.data<u64>([
  0x0000000000000001, 0x0000000000008082, 0x800000000000808a, 0x8000000080008000, 0x000000000000808b,
  0x0000000080000001, 0x8000000080008081, 0x8000000000008009, 0x000000000000008a, 0x0000000000000088,
  0x0000000080008009, 0x000000008000000a, 0x000000008000808b, 0x800000000000008b, 0x8000000000008089,
  0x8000000000008003, 0x8000000000008002, 0x8000000000000080, 0x000000000000800a, 0x800000008000000a,
  0x8000000080008081, 0x8000000000008080, 0x0000000080000001, 0x8000000080008008,
]);
/** The sponge's rate: how many bytes are absorbed per permutation. */
const RATE_BYTES: usize = 136;

/** One round. Inlined, so that all addresses are constants. */
// @ts-expect-error: decorator
@inline
function applyRound(to: usize, from: usize, constant: u64): void {
  const c0 = load<u64>(columns);
  const c1 = load<u64>(columns, 8);
  const c2 = load<u64>(columns, 16);
  const c3 = load<u64>(columns, 24);
  const c4 = load<u64>(columns, 32);
  const d0 = c4 ^ rotl<u64>(c1, 1);
  const d1 = c0 ^ rotl<u64>(c2, 1);
  const d2 = c1 ^ rotl<u64>(c3, 1);
  const d3 = c2 ^ rotl<u64>(c4, 1);
  const d4 = c3 ^ rotl<u64>(c0, 1);
  const b00 = load<u64>(from) ^ d0;
  const b10 = rotl<u64>(load<u64>(from, 48) ^ d1, 44);
  const b20 = rotl<u64>(load<u64>(from, 96) ^ d2, 43);
  const b30 = rotl<u64>(load<u64>(from, 144) ^ d3, 21);
  const b40 = rotl<u64>(load<u64>(from, 192) ^ d4, 14);
  const e00 = b00 ^ (b10 | b20) ^ constant;
  const e10 = b10 ^ (~b20 | b30);
  const e20 = b20 ^ (b30 & b40);
  const e30 = b30 ^ (b40 | b00);
  const e40 = b40 ^ (b00 & b10);
  store<u64>(to, e00);
  store<u64>(to, e10, 8);
  store<u64>(to, e20, 16);
  store<u64>(to, e30, 24);
  store<u64>(to, e40, 32);
  const b01 = rotl<u64>(load<u64>(from, 24) ^ d3, 28);
  const b11 = rotl<u64>(load<u64>(from, 72) ^ d4, 20);
  const b21 = rotl<u64>(load<u64>(from, 80) ^ d0, 3);
  const b31 = rotl<u64>(load<u64>(from, 128) ^ d1, 45);
  const b41 = rotl<u64>(load<u64>(from, 176) ^ d2, 61);
  const e01 = b01 ^ (b11 | b21);
  const e11 = b11 ^ (b21 & b31);
  const e21 = b21 ^ (b31 | ~b41);
  const e31 = b31 ^ (b41 | b01);
  const e41 = b41 ^ (b01 & b11);
  store<u64>(to, e01, 40);
  store<u64>(to, e11, 48);
  store<u64>(to, e21, 56);
  store<u64>(to, e31, 64);
  store<u64>(to, e41, 72);
  const b02 = rotl<u64>(load<u64>(from, 8) ^ d1, 1);
  const b12 = rotl<u64>(load<u64>(from, 56) ^ d2, 6);
  const b22 = rotl<u64>(load<u64>(from, 104) ^ d3, 25);
  const b32 = rotl<u64>(load<u64>(from, 152) ^ d4, 8);
  const b42 = rotl<u64>(load<u64>(from, 160) ^ d0, 18);
  const e02 = b02 ^ (b12 | b22);
  const e12 = b12 ^ (b22 & b32);
  const e22 = b22 ^ (~b32 & b42);
  const e32 = ~b32 ^ (b42 | b02);
  const e42 = b42 ^ (b02 & b12);
  store<u64>(to, e02, 80);
  store<u64>(to, e12, 88);
  store<u64>(to, e22, 96);
  store<u64>(to, e32, 104);
  store<u64>(to, e42, 112);
  const b03 = rotl<u64>(load<u64>(from, 32) ^ d4, 27);
  const b13 = rotl<u64>(load<u64>(from, 40) ^ d0, 36);
  const b23 = rotl<u64>(load<u64>(from, 88) ^ d1, 10);
  const b33 = rotl<u64>(load<u64>(from, 136) ^ d2, 15);
  const b43 = rotl<u64>(load<u64>(from, 184) ^ d3, 56);
  const e03 = b03 ^ (b13 & b23);
  const e13 = b13 ^ (b23 | b33);
  const e23 = b23 ^ (~b33 | b43);
  const e33 = ~b33 ^ (b43 & b03);
  const e43 = b43 ^ (b03 | b13);
  store<u64>(to, e03, 120);
  store<u64>(to, e13, 128);
  store<u64>(to, e23, 136);
  store<u64>(to, e33, 144);
  store<u64>(to, e43, 152);
  const b04 = rotl<u64>(load<u64>(from, 16) ^ d2, 62);
  const b14 = rotl<u64>(load<u64>(from, 64) ^ d3, 55);
  const b24 = rotl<u64>(load<u64>(from, 112) ^ d4, 39);
  const b34 = rotl<u64>(load<u64>(from, 120) ^ d0, 41);
  const b44 = rotl<u64>(load<u64>(from, 168) ^ d1, 2);
  const e04 = b04 ^ (~b14 & b24);
  const e14 = ~b14 ^ (b24 | b34);
  const e24 = b24 ^ (b34 & b44);
  const e34 = b34 ^ (b44 | b04);
  const e44 = b44 ^ (b04 & b14);
  store<u64>(to, e04, 160);
  store<u64>(to, e14, 168);
  store<u64>(to, e24, 176);
  store<u64>(to, e34, 184);
  store<u64>(to, e44, 192);
  store<u64>(columns, e00 ^ e01 ^ e02 ^ e03 ^ e04);
  store<u64>(columns, e10 ^ e11 ^ e12 ^ e13 ^ e14, 8);
  store<u64>(columns, e20 ^ e21 ^ e22 ^ e23 ^ e24, 16);
  store<u64>(columns, e30 ^ e31 ^ e32 ^ e33 ^ e34, 24);
  store<u64>(columns, e40 ^ e41 ^ e42 ^ e43 ^ e44, 32);
}

function permute(): void {
  store<u64>(
    columns,
    load<u64>(state) ^ load<u64>(state, 40) ^ load<u64>(state, 80) ^ load<u64>(state, 120) ^ load<u64>(state, 160),
  );
  store<u64>(
    columns,
    load<u64>(state, 8) ^ load<u64>(state, 48) ^ load<u64>(state, 88) ^ load<u64>(state, 128) ^ load<u64>(state, 168),
    8,
  );
  store<u64>(
    columns,
    load<u64>(state, 16) ^ load<u64>(state, 56) ^ load<u64>(state, 96) ^ load<u64>(state, 136) ^ load<u64>(state, 176),
    16,
  );
  store<u64>(
    columns,
    load<u64>(state, 24) ^ load<u64>(state, 64) ^ load<u64>(state, 104) ^ load<u64>(state, 144) ^ load<u64>(state, 184),
    24,
  );
  store<u64>(
    columns,
    load<u64>(state, 32) ^ load<u64>(state, 72) ^ load<u64>(state, 112) ^ load<u64>(state, 152) ^ load<u64>(state, 192),
    32,
  );
  // 24 rounds, two at a time. `round` is a byte offset into `constants`.
  for (let round: usize = 0; round < 192; round += 16) {
    applyRound(other, state, load<u64>(constants + round));
    applyRound(state, other, load<u64>(constants + round, 8));
  }
}

/** Writes the digest's 32 bytes to `to`. */
export function keccak(to: usize, from: usize, size: usize): void {
  keccakStart();
  keccakEnd(to, from, size);
}

export function keccakStart(): void {
  for (let i: usize = 0; i < 208; i += 16) v128.store(state + i, i64x2.splat(0));
  store<u64>(state, -1, 8); // The six inverted lanes start as all ones.
  store<u64>(state, -1, 16);
  store<u64>(state, -1, 64);
  store<u64>(state, -1, 96);
  store<u64>(state, -1, 136);
  store<u64>(state, -1, 160);
}

/** Absorbs the whole blocks of the input, and returns their size. */
export function keccakAbsorb(from: usize, size: usize): usize {
  const start = from;
  while (size >= RATE_BYTES) {
    for (let i: usize = 0; i < RATE_BYTES; i += 8) store<u64>(state + i, load<u64>(state + i) ^ load<u64>(from + i));
    permute();
    from += RATE_BYTES;
    size -= RATE_BYTES;
  }
  return from - start;
}

export function keccakEnd(to: usize, from: usize, size: usize): void {
  const absorbed = keccakAbsorb(from, size);
  from += absorbed;
  size -= absorbed;
  const whole = size & ~7;
  for (let i: usize = 0; i < whole; i += 8) store<u64>(state + i, load<u64>(state + i) ^ load<u64>(from + i));
  for (let i = whole; i < size; i++) store<u8>(state + i, load<u8>(state + i) ^ load<u8>(from + i));
  store<u8>(state + size, load<u8>(state + size) ^ 1);
  store<u8>(state, load<u8>(state, 135) ^ 0x80, 135);
  permute();
  store<u64>(to, load<u64>(state));
  store<u64>(to, ~load<u64>(state, 8), 8);
  store<u64>(to, ~load<u64>(state, 16), 16);
  store<u64>(to, load<u64>(state, 24), 24);
}

/** The digest as a word. */
export function keccakWord(to: usize, from: usize, size: usize): void {
  keccak(to, from, size);
  swap(to, to);
}
