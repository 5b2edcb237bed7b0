/** Searches for a nonce, with the vector kernel if the machine supports it, else with node:crypto. */
import { createHash } from "node:crypto";
import { load, type Program } from "../../primitives/lanes/assembler.ts";
import { compress, INITIAL_STATE, runRounds, wordsOf } from "../../primitives/lanes/sha256.ts";
import { kernelModule, LAYOUT } from "./kernel.ts";

const NONCE_OFFSET = 76;

export interface Scanner {
  /** Which of the two is used. */
  readonly kind: "simd" | "native";
  /** Sets the work: a serialized header, whose nonce is ignored, and the target as 32 big-endian bytes. */
  load(header: Buffer, target: Buffer): void;
  /** Tries `count` nonces from `start`, wrapping at 2^32. Returns one whose hash meets the target, or undefined. */
  scan(start: number, count: number): number | undefined;
}

export function createScanner(kind?: Scanner["kind"]): Scanner {
  const kernel = kind === "native" ? undefined : load(kernelModule());
  return kernel ? simdScanner(kernel) : nativeScanner();
}

const sha256 = (bytes: Buffer): Buffer => createHash("sha256").update(bytes).digest();

/** Tests a header with different nonces against a target. */
function createProbe(header: Buffer, target: Buffer): (nonce: number) => boolean {
  const bytes = Buffer.from(header);
  return (nonce) => {
    bytes.writeUInt32LE(nonce >>> 0, NONCE_OFFSET);
    return sha256(sha256(bytes)).reverse().compare(target) <= 0;
  };
}

function nativeScanner(): Scanner {
  let isHit: ReturnType<typeof createProbe> = () => false;
  return {
    kind: "native",
    load: (header, target) => {
      isHit = createProbe(header, target);
    },
    scan: (start, count) => {
      for (let i = 0; i < count; i++) if (isHit(start + i)) return (start + i) >>> 0;
      return undefined;
    },
  };
}

function simdScanner(kernel: Program): Scanner {
  const memory = new DataView(kernel.memory.buffer);
  const write = (offset: number, words: readonly number[]): void => {
    for (const [i, word] of words.entries()) memory.setInt32(offset + 4 * i, word, true);
  };
  let isHit: ReturnType<typeof createProbe> = () => false;
  return {
    kind: "simd",
    load: (header, target) => {
      const midstate = compress(INITIAL_STATE, wordsOf(header, 0, 16));
      const words = wordsOf(header, 64, 3);
      write(LAYOUT.midstate, midstate);
      write(LAYOUT.advanced, runRounds(midstate, words, 3));
      write(LAYOUT.words, words);
      write(LAYOUT.targetTop, [target.readInt32BE(0)]);
      isHit = createProbe(header, target);
    },
    scan: (start, count) => {
      for (let done = 0; done < count;) {
        const step = kernel.run(start + done, count - done);
        if (step < 0) return undefined;
        done += step;
        for (const end = Math.min(done + 4, count); done < end; done++) {
          if (isHit(start + done)) return (start + done) >>> 0;
        }
      }
      return undefined;
    },
  };
}
