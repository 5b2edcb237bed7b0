/**
 * Measures hashes per second on one core: the miner's code against a plain native loop.
 *
 * The native loop computes SHA-256d of 80-byte headers in C, compiled here with `cc -O3`, like a straightforward
 * program: without midstate, vectors or SHA instructions. It is left out if there is no compiler. `node:crypto` is
 * OpenSSL, which uses the processor's SHA instructions if it has them; but called once per hash from JavaScript, the
 * calls cost more than the hashes. Rates are per second of CPU time, and the rounds alternate.
 */

import { execFileSync, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createScanner } from "../../systems/blockchain/dist/miner/hash/scanner.js";
import { ROUND_CONSTANTS } from "../../systems/blockchain/dist/primitives/lanes/sha256.js";
import { tempDir } from "../harness/cleanup.ts";
import { alternate, median, ownCpuSeconds, ratios } from "../harness/measure.ts";
import { percent, spread, table } from "../harness/report.ts";

const ROUNDS = 5;

const PLAIN_LOOP = `
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
static uint32_t K[64];
static const uint32_t IV[8] = {0x6a09e667,0xbb67ae85,0x3c6ef372,0xa54ff53a,0x510e527f,0x9b05688c,0x1f83d9ab,0x5be0cd19};
#define R(x,n) (((x)>>(n))|((x)<<(32-(n))))
static void block(uint32_t s[8], const uint8_t *p) {
  uint32_t w[64], v[8];
  for (int i = 0; i < 16; i++) w[i] = (uint32_t)p[4*i]<<24 | p[4*i+1]<<16 | p[4*i+2]<<8 | p[4*i+3];
  for (int i = 16; i < 64; i++) {
    uint32_t a = w[i-15], b = w[i-2];
    w[i] = (R(b,17)^R(b,19)^(b>>10)) + w[i-7] + (R(a,7)^R(a,18)^(a>>3)) + w[i-16];
  }
  memcpy(v, s, 32);
  for (int i = 0; i < 64; i++) {
    uint32_t t = v[7] + (R(v[4],6)^R(v[4],11)^R(v[4],25)) + ((v[4]&v[5])^(~v[4]&v[6])) + K[i] + w[i];
    uint32_t u = (R(v[0],2)^R(v[0],13)^R(v[0],22)) + ((v[0]&v[1])^(v[0]&v[2])^(v[1]&v[2]));
    v[7]=v[6]; v[6]=v[5]; v[5]=v[4]; v[4]=v[3]+t; v[3]=v[2]; v[2]=v[1]; v[1]=v[0]; v[0]=t+u;
  }
  for (int i = 0; i < 8; i++) s[i] += v[i];
}
static void digest(const uint8_t *in, size_t n, uint8_t out[32]) {
  uint32_t s[8]; uint8_t last[128] = {0}; size_t whole = n / 64 * 64, rest = n - whole;
  memcpy(s, IV, 32);
  for (size_t i = 0; i < whole; i += 64) block(s, in + i);
  memcpy(last, in + whole, rest); last[rest] = 0x80;
  size_t end = rest < 56 ? 64 : 128;
  for (int i = 0; i < 8; i++) last[end-1-i] = (uint8_t)((uint64_t)(n*8) >> (8*i));
  for (size_t i = 0; i < end; i += 64) block(s, last + i);
  for (int i = 0; i < 8; i++) { out[4*i]=s[i]>>24; out[4*i+1]=s[i]>>16; out[4*i+2]=s[i]>>8; out[4*i+3]=s[i]; }
}
int main(int argc, char **argv) {
  uint8_t header[80], a[32], b[32]; uint32_t zeros = 0; long count = atol(argv[1]);
  for (int i = 0; i < 64; i++) K[i] = (uint32_t)strtoul(argv[2+i], 0, 10);
  memset(header, 7, 80);
  clock_t begun = clock();
  for (long i = 0; i < count; i++) {
    uint32_t nonce = (uint32_t)i; memcpy(header + 76, &nonce, 4);
    digest(header, 80, a); digest(a, 32, b);
    if (b[31] == 0 && b[30] == 0) zeros++;
  }
  printf("%f %u\\n", count / ((double)(clock() - begun) / CLOCKS_PER_SEC), zeros);
  return 0;
}
`;

const HEADER = Buffer.alloc(80, 7);
/** Two zero bytes at the end, which the C loop counts too. */
const TARGET = Buffer.from(`0000${"ff".repeat(30)}`, "hex");
const COUNTED = 2_000_000;

/**
 * Counts the matching hashes. Both programs must find the same number; otherwise one of them computes something else.
 */
function hitsOf(kind: "simd" | "native", count: number): number {
  const scanner = createScanner(kind);
  scanner.load(HEADER, TARGET);
  let hits = 0;
  for (let done = 0; done < count; hits++) {
    const nonce = scanner.scan(done, count - done);
    if (nonce === undefined) break;
    done = nonce + 1;
  }
  return hits;
}

function ours(kind: "simd" | "native", count: number): number {
  const scanner = createScanner(kind);
  if (scanner.kind !== kind) throw new TypeError(`this machine has no ${kind} scanner`);
  scanner.load(HEADER, Buffer.alloc(32));
  const before = ownCpuSeconds();
  scanner.scan(0, count);
  return count / (ownCpuSeconds() - before);
}

type PlainLoop = (count: number) => { readonly rate: number; readonly hits: number };

/** Undefined if there is no compiler. */
function compile(dir: string): PlainLoop | undefined {
  const program = join(dir, "plain");
  writeFileSync(`${program}.c`, PLAIN_LOOP);
  if (spawnSync("cc", ["-O3", "-o", program, `${program}.c`]).status !== 0) return undefined;
  return (count) => {
    const words = [String(count), ...ROUND_CONSTANTS.map(String)];
    const [rate = "0", hits = "0"] = execFileSync(program, words, { encoding: "utf8" }).trim().split(" ");
    return { rate: Number(rate), hits: Number(hits) };
  };
}

export async function run(): Promise<string[]> {
  const plain = compile(tempDir());
  if (plain && plain(COUNTED).hits !== hitsOf("simd", COUNTED)) throw new TypeError("the two loops disagree");
  ours("simd", COUNTED);
  const all = [
    { name: "the miner's kernel (WebAssembly, 4 lanes, midstate)", rate: () => ours("simd", 20_000_000) },
    { name: "node:crypto, hash by hash", rate: () => ours("native", 500_000) },
    ...(plain ? [{ name: "plain loop in C, cc -O3", rate: () => plain(5_000_000).rate }] : []),
  ];
  const results = await alternate(all, { rounds: ROUNDS, warmUp: 0 }, ({ rate }) => rate() / 1e6);
  const rows = results.map((rates, i) => [
    all[i]!.name,
    spread(rates, 2),
    percent(median(ratios(rates, results.at(-1)!))),
  ]);
  return [
    `SHA-256d of block headers on one core, millions in a second of CPU time; median of ${ROUNDS} rounds.`,
    table(["how", "MH/s", plain ? "of the plain native loop" : "of node:crypto"], rows),
    "Bound: the vector units; the kernel does nothing but rounds of SHA-256. Only the machine's SHA instructions, which WebAssembly cannot reach, would be faster.",
  ];
}
