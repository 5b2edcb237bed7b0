/** Loads the WebAssembly build of the pairing library mcl, which speeds up the elliptic curve precompiles. */
import { bls12_381 } from "@noble/curves/bls12-381.js";
import { bn254 } from "@noble/curves/bn254.js";
import type { Bytes } from "../types.ts";
import { MclCurve } from "./mcl/curve.ts";
import { MclKzg } from "./mcl/kzg.ts";
import { MclMaps } from "./mcl/maps.ts";
import { MclModule } from "./mcl/module.ts";
import { MclP256 } from "./mcl/p256.ts";

interface FastCurves {
  readonly bn254: MclCurve;
  readonly bls: MclCurve;
  readonly blsMaps: MclMaps;
  readonly kzg: MclKzg;
  readonly p256: MclP256;
}

/** Undefined until `loadFastCurves` was called. Until then slower JavaScript implementations are used. */
export let fast: FastCurves | undefined;

/** Call this before a thread executes blocks or calls. Otherwise contracts that use curves take ten times as long. */
export async function loadFastCurves(): Promise<void> {
  fast ??= fastCurves();
}

/** Few blocks use any of the curves, so each is set up when it is first needed. That takes a few milliseconds. */
function fastCurves(): FastCurves {
  const bn = once(
    // In the input, bn254 has the imaginary part of a number first, and BLS12-381 has it last.
    () =>
      new MclCurve(
        new MclModule("bn254"),
        { modulus: bn254.fields.Fp.ORDER, numberSize: 32, hasCofactor: false },
        [1, 0],
      ),
  );
  const blsModule = once(() => new MclModule("bls12381"));
  const shape = { modulus: bls12_381.fields.Fp.ORDER, numberSize: 64, hasCofactor: true };
  const bls = once(() => new MclCurve(blsModule(), shape, [0, 1]));
  const blsMaps = once(() => new MclMaps(blsModule(), shape));
  const kzg = once(() => new MclKzg(blsModule(), secretG2));
  const p256 = once(() => new MclP256(new MclModule("p256")));
  return {
    get bn254() {
      return bn();
    },
    get bls() {
      return bls();
    },
    get blsMaps() {
      return blsMaps();
    },
    get kzg() {
      return kzg();
    },
    get p256() {
      return p256();
    },
  };
}

function once<T extends object>(create: () => T): () => T {
  let value: T | undefined;
  return () => {
    value ??= create();
    return value;
  };
}

/** The KZG ceremony's secret times the generator of G2: the only point of it that a point proof's check needs. */
export const secretG2: Bytes = Uint8Array.from(
  Buffer.from(
    "b5bfd7dd8cdeb128843bc287230af38926187075cbfbefa81009a2ce615ac53d2914e5870cb452d2afaaab24f3499f72" +
      "185cbfee53492714734429b7b38608e23926c911cceceac9a36851477ba4c60b087041de621000edc98edada20c1def2",
    "hex",
  ),
);
