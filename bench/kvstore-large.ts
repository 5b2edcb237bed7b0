/**
 * Compares kvstore with Kvrocks on data of four times their memory limit.
 *
 *     npm run bench -- kvstore-large [--limit 512] [--rounds 2] [--seconds 5] [--only skewed]
 *
 * The limit is in MiB, and needs a cgroup (harness/cgroup.ts). `KVROCKS=` names that server, if it is not on the PATH.
 * `BASELINE=FOLDER` adds the kvstore of another checkout.
 */
import { withMemoryLimit } from "./harness/cgroup.ts";
import { isChosen } from "./harness/only.ts";
import { parseOptions } from "./harness/options.ts";
import { benchmark, fixed } from "./harness/report.ts";
import { COSTS_NOTE, compare, comparisonTable } from "./kvstore/compare.ts";
import { loading, mixes, VALUE_BYTES } from "./kvstore/skewed.ts";
import { heapFlagFor, kvrocksVersion, startBaseline, startKvrocks, startKvstore } from "./kvstore/systems.ts";

const { limit, rounds, seconds, only } = parseOptions({ limit: 512, rounds: 2, seconds: 5, only: "" });
const limitBytes = limit * 2 ** 20;
const keys = Math.ceil((4 * limitBytes) / VALUE_BYTES);

/** In MiB. Kvrocks does not look at the limit, and its default cache alone is larger. */
const KVROCKS_MEMORY = { "rocksdb.block_cache_size": limit / 4, "rocksdb.write_buffer_size": limit / 16 };

await benchmark(async () => {
  const systems = [
    await withMemoryLimit(limitBytes, () => startKvrocks(1, KVROCKS_MEMORY)),
    await withMemoryLimit(limitBytes, () => startKvstore("sync", 1, undefined, [heapFlagFor(limit)])),
    ...(await withMemoryLimit(limitBytes, () => startBaseline(1, heapFlagFor(limit)))),
  ];
  const rows = await compare(systems, loading(keys), { rounds: 1, warmUp: 0 });
  for (const work of mixes(keys, seconds).filter(({ name }) => isChosen(name, only)))
    rows.push(...(await compare(systems, work, { rounds })));
  return [
    `One member each, in a cgroup of ${limit} MiB, which includes the page cache. ${fixed(keys)} keys of ${fixed(VALUE_BYTES)} random bytes. 50 clients with one GET or SET under way each, for ${seconds} s in a round. Skewed keys follow Zipf's law. Every reply is checked.`,
    `${kvrocksVersion()} runs with \`rocksdb.write_options.sync yes\`, a quarter of the limit as block cache, and write buffers of a sixteenth.`,
    COSTS_NOTE,
    comparisonTable("Kvrocks", rows),
  ];
});
