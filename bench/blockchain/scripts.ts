/**
 * Measures how many scripts are checked per second, by kind of output, against the bare signature library that verifies
 * the same signatures on as many threads. The measurement includes everything from transaction objects to the result:
 * encoding, messages to threads, signature hashes and the interpreter.
 */

import { availableParallelism } from "node:os";
import { schnorr, secp256k1 } from "@noble/curves/secp256k1.js";
import * as wasm from "tiny-secp256k1";
import { createVerifier } from "../../systems/blockchain/dist/consensus/verifier.js";
import { curveLibrary } from "../../systems/blockchain/dist/script/curve.js";
import { defer, withCleanup } from "../harness/cleanup.ts";
import { alternate, median, ownCpuSeconds, perOperation, ratios, timed } from "../harness/measure.ts";
import { percent, type Row, spread, table } from "../harness/report.ts";
import { BareThreads, verifyBare } from "./bare.ts";
import { KINDS, type Kind, makeSpends, type Signed } from "./fixture.ts";

const PER_ROUND = 3000;
const ROUNDS = 7;
/** Rounds that do not count, because V8 is still compiling the code, separately in each thread. */
const WARM_UP = 6;

async function compare(kind: Kind, threads: number): Promise<Row> {
  const spends = makeSpends(kind, PER_ROUND);
  const bare = new BareThreads(threads);
  await bare.load(spends.map(({ signed }) => signed));
  const verifier = createVerifier({ threads, cacheEntries: 0 });
  defer(() => verifier.close());
  const check = async (): Promise<void> => {
    if ((await verifier.verify(spends)) !== undefined) throw new TypeError("a valid script was refused");
  };
  const timings = await alternate([() => bare.verify(), check], { rounds: ROUNDS, warmUp: WARM_UP }, (work) =>
    timed(work),
  );
  const [limit, ours] = [perOperation(timings[0], PER_ROUND), perOperation(timings[1], PER_ROUND)];
  return [
    kind,
    spread(limit.rates),
    spread(ours.rates),
    percent(median(ratios(ours.rates, limit.rates))),
    spread(limit.micros, 1),
    spread(ours.micros, 1),
    percent(median(ratios(limit.micros, ours.micros))),
  ];
}

/** Verifications per second of CPU time on one thread. */
function perCpuSecond(verify: (row: Signed) => boolean, rows: readonly Signed[]): number {
  for (const row of rows.slice(0, 50)) if (!verify(row)) throw new TypeError("a valid signature was refused");
  const before = ownCpuSeconds();
  let count = 0;
  for (const until = performance.now() + 1000; performance.now() < until; count += rows.length) rows.forEach(verify);
  return Math.round(count / (ownCpuSeconds() - before));
}

type Verify = (row: Signed) => boolean;

const LIBRARIES: readonly (readonly [name: string, ecdsa: Verify, bip340: Verify])[] = [
  [`the node's (${curveLibrary} secp256k1)`, verifyBare, verifyBare],
  [
    "tiny-secp256k1 (WebAssembly)",
    ({ hash, key, signature }) => wasm.verify(hash, key, signature),
    ({ hash, key, signature }) => wasm.verifySchnorr(hash, key, signature),
  ],
  [
    "@noble/curves (JavaScript)",
    ({ hash, key, signature }) => secp256k1.verify(signature, hash, key, { prehash: false }),
    ({ hash, key, signature }) => schnorr.verify(signature, hash, key),
  ],
];

export async function run(): Promise<string[]> {
  const threads = availableParallelism();
  const rows: Row[] = [];
  for (const kind of KINDS) rows.push(await withCleanup(() => compare(kind, threads)));
  const head = ["output", "bare/s", "checked/s", "ratio", "bare, µs of CPU", "checked, µs of CPU", "ratio of CPU"];
  const ecdsa = makeSpends("p2wpkh", 100).map(({ signed }) => signed);
  const bip340 = makeSpends("p2tr", 100).map(({ signed }) => signed);
  return [
    `Inputs checked a second on ${threads} threads, one per transaction; median of ${ROUNDS} rounds of ${PER_ROUND}.`,
    table(head, rows),
    "Bound: three quarters of a checking thread's time is the signature library, a tenth the hashes that are signed (node:crypto, ten calls for p2wpkh), the rest decoding and the interpreter.",
    "Signatures verified in a second of CPU time on one thread.",
    table(
      ["library", "ECDSA/s", "BIP 340/s"],
      LIBRARIES.map(([name, one, other]) => [name, perCpuSecond(one, ecdsa), perCpuSecond(other, bip340)]),
    ),
  ];
}
