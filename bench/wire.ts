/**
 * Measures what TLS between members costs: the CPU time of both ends together for connections and for messages, with
 * and without TLS. Run: npm run bench -- wire [rounds]
 *
 * Rounds alternate between the two, so that other load on the machine affects both. The result is the median.
 */

import { createEndpoint, type WireEndpoint } from "@coracle/wire";
import { defer } from "./harness/cleanup.ts";
import { alternate, timed } from "./harness/measure.ts";
import { benchmark, type Row, spread, table } from "./harness/report.ts";

const rounds = Number(process.argv[2] ?? 9);
const HOST = "127.0.0.1";

interface Pair {
  readonly tls: false | undefined;
  readonly a: WireEndpoint;
  readonly b: WireEndpoint;
  /** Resolves once `b` has received this many more messages. */
  received(count: number): Promise<void>;
}

async function connected(tls: false | undefined): Promise<Pair> {
  let [missing, done] = [0, (): void => {}];
  const options = { protocol: "bench/1", cluster: "bench", host: HOST, port: 0, tls };
  const proof = { secrets: () => ["what the members of a benchmark know"] };
  const message = (): void => {
    if (--missing === 0) done();
  };
  const b = createEndpoint({ ...options, id: "b", proof, handlers: { message } });
  await b.start();
  let isUp = (): void => {};
  const a = createEndpoint({ ...options, id: "a", proof, listen: false, handlers: { up: () => isUp() } });
  const up = new Promise<void>((resolve) => {
    isUp = resolve;
  });
  a.setPeers([{ id: "b", host: HOST, port: b.port }]);
  await up;
  const received = (count: number): Promise<void> =>
    new Promise((resolve) => {
      [missing, done] = [count, resolve];
    });
  return { tls, a, b, received };
}

const stop = async ({ a, b }: Pair): Promise<unknown> => Promise.all([a.stop(), b.stop()]);

/** The CPU time in microseconds for each of `count` repetitions. */
async function cost(count: number, work: () => Promise<unknown>): Promise<number> {
  return ((await timed(work)).cpuSeconds * 1e6) / count;
}

const HANDSHAKES = 50;

async function handshakes({ tls }: Pair): Promise<number> {
  return cost(HANDSHAKES, async () => {
    for (let n = 0; n < HANDSHAKES; n++) await stop(await connected(tls));
  });
}

function messages(bytes: number, together: number, count: number): (pair: Pair) => Promise<number> {
  const message = Buffer.alloc(bytes, 7);
  return ({ a, received }) =>
    cost(count, async () => {
      for (let sent = 0; sent < count; sent += together) {
        const all = received(together);
        for (let n = 0; n < together; n++) a.send("b", message);
        await all;
      }
    });
}

const ROWS = {
  "a connection, made and ended": handshakes,
  "200 bytes": messages(200, 1, 4000),
  "200 bytes, 50 at once": messages(200, 50, 20_000),
  "4 KiB, 20 at once": messages(4096, 20, 10_000),
  "64 KiB, 10 at once": messages(65_536, 10, 1000),
};

await benchmark(async () => {
  const [plain, encrypted] = [await connected(false), await connected(undefined)];
  defer(() => Promise.all([plain, encrypted].map(stop)));
  const rows: Row[] = [];
  for (const [name, measure] of Object.entries(ROWS)) {
    const costs = await alternate([plain, encrypted], { rounds }, (pair) => measure(pair));
    rows.push([name, ...costs.map((micros) => spread(micros, 1))]);
  }
  return [
    `Both ends are in one process. Plain and TLS take turns, for ${rounds} rounds.`,
    table(["µs of CPU time, both ends", "plain", "TLS"], rows),
  ];
});
