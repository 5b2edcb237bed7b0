/**
 * How far a standby of kvstore is behind, and how long its promotion takes: two embedded clusters and SeaweedFS (`WEED=`),
 * by the commands of the guide.
 *
 *     npm run bench -- standby [--keys 1000] [--seconds 60] [--planned] [--checkout DIR]
 *
 * With `--planned`, the store first moves as planned, and the old site becomes the standby. It needs about 1 GB of free
 * disk for each million keys.
 */
import { join, resolve } from "node:path";
import { root, startS3Server } from "@coracle/testing";
import { defer, tempDir } from "./harness/cleanup.ts";
import { median } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { killTree } from "./harness/processes.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";
import { measureLag } from "./standby/lag.ts";
import { type Site, startSite } from "./standby/site.ts";
import { WRITES_PER_SECOND, Writer } from "./standby/writer.ts";

const DEFAULT_KEYS = 1000;
const { keys, seconds, planned, checkout } = parseOptions({
  keys: DEFAULT_KEYS,
  seconds: 60,
  planned: false,
  checkout: root,
});
const inSeconds = (ms: number): string => fixed(ms / 1000, 1);

/** `writer` writes to the source. The time runs from `begin` until the standby has acknowledged a write. */
async function move(name: string, writer: Writer, to: Site, begin: () => Promise<number>, ...flags: string[]) {
  const successor = new Writer(to.host, name.replaceAll(" ", "-"));
  const startMs = await begin();
  const promoting = to.coracle("promote", "--yes", ...flags);
  const firstMs = await Promise.race([successor.first, promoting.then(() => successor.first)]);
  await Promise.all([writer.stop(), successor.stop(), promoting]);
  const lost = await writer.lostAt(to.host);
  await to.checkKeys(keys);
  const lastMs = writer.batches.at(-1)?.atMs ?? startMs;
  const lostMs = lost[0] ? lastMs - lost[0].atMs : 0;
  const lostWrites = lost.reduce((sum, batch) => sum + batch.keys.length, 0);
  const row: Row = [name, inSeconds(firstMs - startMs), inSeconds(firstMs - lastMs), lostWrites, inSeconds(lostMs)];
  console.error(row);
  return row;
}

await benchmark(
  async () => {
    const s3 = await startS3Server();
    defer(() => s3.stop());
    Object.assign(process.env, s3.env);
    const bucket = await s3.createBucket("standby");
    let [source, standby] = [await startSite(resolve(checkout)), await startSite(resolve(checkout))];
    await source.fill(keys);
    const key = join(tempDir(), "backup.key");
    await source.up("--backup-to", bucket, "--backup-key", key);
    const following = ["--standby-of", bucket, "--standby-key", key, "--yes"];
    const loadMs = await standby.up(...following);

    let writer = new Writer(source.host, "lag");
    const { lagsMs, writesPerSecond } = await measureLag(writer, source, standby, seconds * 1000);
    const lag = [fixed(writesPerSecond), inSeconds(median(lagsMs)), inSeconds(Math.max(...lagsMs)), inSeconds(loadMs)];
    console.error(lag);
    const moves: Row[] = [];
    if (planned) {
      moves.push(await move("planned move", writer, standby, async () => Date.now(), "--planned"));
      [source, standby] = [standby, source];
      await standby.up(...following);
      writer = new Writer(source.host, "back");
      await measureLag(writer, source, standby, 5000);
    }
    const kill = () => killTree(source.cluster.pid).then(Date.now);
    moves.push(await move("lost cluster", writer, standby, kill));
    return [
      `${fixed(keys)} keys of 14 bytes, with values of 32. Three members at each site, and an encrypted archive with an interval of one second. ` +
        `One client sets new keys, ${fixed(WRITES_PER_SECOND)} a second. Both clusters and the bucket share this machine.`,
      table(["writes a second", "median lag, s", "worst lag, s", "`up --standby-of`, s"], [lag]),
      `For ${seconds} s, the source's commit index is read after an acknowledgement, several times a second. The lag is the time from that acknowledgement ` +
        "until the agent reports this index for all three copies.",
      table(["", "to the first write, s", "without a store, s", "writes lost", "their span, s"], moves),
      "The first time runs from the start of `coracle promote` until the new store acknowledges a write, and the second from the old store's last " +
        "acknowledgement. A lost cluster is killed just before the command, which therefore has to wait until the source counts as silent. " +
        "Every acknowledged write, and a sample of the other keys, is read back.",
    ];
  },
  keys === DEFAULT_KEYS ? "" : `-${keys}`,
);
