/** The CPU seconds that Valkey and Kvrocks take for the same jobs. */
import { cpSync } from "node:fs";
import { dirname, join } from "node:path";
import { tempDir, withCleanup } from "../harness/cleanup.ts";
import { timed } from "../harness/measure.ts";
import { treeCpuSeconds } from "../harness/processes.ts";
import { HOST, KVROCKS, VALKEY } from "../kvstore/systems.ts";
import { waitFor } from "../lifetime/cluster.ts";
import { callRedis, type Settings, startRedis, startServer } from "../parts/redis.ts";
import { checkSample, connectTo, fill, type Step } from "./data.ts";
import { untilQuiet } from "./quiet.ts";

export type PeerCosts = Partial<Record<Step, number>>;
type Server = Awaited<ReturnType<typeof startServer>>;

const MEMBERS = 3;
const WAITING = { signal: new AbortController().signal, timeoutMs: 3_600_000 };

const untilInfo = ({ port }: Server, line: string) =>
  waitFor(WAITING, line, async () => String(await callRedis(port, "INFO")).includes(`\n${line}\r`));

const costAt = async ({ pid }: Server, work: () => unknown) =>
  (await timed(work, () => treeCpuSeconds(pid))).cpuSeconds;

/** Of a new server, until its INFO has the line. */
const costOfStart = (start: () => Promise<Server>, line: string, keys: number): Promise<number> =>
  withCleanup(async () => {
    const server = await start();
    await untilInfo(server, line);
    const cpuSeconds = treeCpuSeconds(server.pid);
    await using client = await connectTo(server.port);
    await checkSample(client, keys);
    return cpuSeconds;
  });

async function costOfSync(primary: Server, start: (settings: Settings) => Promise<Server>, keys: number) {
  const before = treeCpuSeconds(primary.pid);
  const replica = await costOfStart(() => start({ slaveof: `${HOST} ${primary.port}` }), "master_link_status:up", keys);
  return replica + treeCpuSeconds(primary.pid) - before;
}

/** Leaves its dump in the file `dump`, whose name must be Valkey's default. */
export async function measureValkey(keys: number, dump: string): Promise<PeerCosts> {
  const dir = dirname(dump);
  const start = (settings: Settings) => startRedis(settings, VALKEY);
  const primary = await start({ dir, "repl-diskless-sync-delay": 0 });
  await fill(primary.port, keys);
  await using client = await connectTo(primary.port);
  const backup = await costAt(primary, () => client.call("SAVE"));
  const disk = await costOfSync(primary, start, keys);
  let restore = 0;
  for (let member = 0; member < MEMBERS; member++)
    restore += await costOfStart(() => start({ dir }), "loading:0", keys);
  return { backup, disk, restore, import: restore };
}

export async function measureKvrocks(keys: number): Promise<PeerCosts> {
  const [dir, saved] = [tempDir(), tempDir()];
  const start = (settings: Settings) => startServer(settings, KVROCKS);
  const copy = async (from: string, to: string) =>
    (await timed(() => cpSync(from, to, { recursive: true }))).cpuSeconds;
  // If it kept its whole log, a replica would replay that instead of copying the files.
  const primary = await start({ dir, "rocksdb.wal_ttl_seconds": 0, "rocksdb.wal_size_limit_mb": 0 });
  await fill(primary.port, keys);
  await callRedis(primary.port, "COMPACT");
  await untilInfo(primary, "is_compacting:no");
  await untilQuiet(() => treeCpuSeconds(primary.pid), 0);
  const checkpoint = await costAt(primary, async () => {
    await callRedis(primary.port, "BGSAVE");
    await untilInfo(primary, "bgsave_in_progress:0");
  });
  const backup = checkpoint + (await copy(join(dir, "backup"), saved));
  const disk = await costOfSync(primary, start, keys);
  let restore = 0;
  for (let member = 0; member < MEMBERS; member++) {
    const empty = tempDir();
    restore += await copy(saved, join(empty, "db"));
    restore += await costOfStart(() => start({ dir: empty }), "loading:0", keys);
  }
  return { backup, disk, restore };
}
