/**
 * A standalone kvstore that writes its changes to the data file whenever its parent asks. Left to itself it would do so
 * half a second later, during another workload. Its arguments are a built checkout, and the flags of `kvstore server`.
 */
import { existsSync } from "node:fs";
import { createLogger, loadConfig } from "@coracle/pod";

const [checkout, ...argv] = process.argv.slice(2);
const dist = `${checkout}/systems/kvstore/dist`;
const { SETTINGS, startReplica }: typeof import("../../systems/kvstore/dist/index.js") = await import(
  `${dist}/index.js`
);
const { createLocalElection }: typeof import("../../systems/kvstore/dist/node/local-election.js") = await import(
  `${dist}/node/local-election.js`
);

/** The checkout may be of 0.3.0, whose store has no such folders. */
const fromStore = (folder: string, file: string) =>
  import(existsSync(`${dist}/store/${folder}`) ? `${dist}/store/${folder}/${file}` : `${dist}/store/${file}`);
const { encodeEntry } = await fromStore("encoding", "entry.js");
const { operation } = await fromStore("apply", "operations.js");

const election = createLocalElection("standalone");
const replica = await startReplica({
  id: "standalone",
  settings: loadConfig(SETTINGS, { argv, env: {} }),
  host: "127.0.0.1",
  arbiter: election,
  peers: undefined,
  logger: createLogger({ level: "error" }),
  clientAddress: () => undefined,
});
await election.start((record) => replica.log.candidacy(record));

process.on("message", async () => {
  const { store, log } = replica;
  // The rows of deleted collections are removed later too.
  while (store.nextReap() === 0) await log.propose(encodeEntry(store.clockMs(), [operation("reap", "5000")]));
  await store.flush();
  process.send?.("flushed");
});
// Node writes a CPU profile only at an orderly exit.
for (const event of ["SIGTERM", "disconnect"]) process.on(event, () => process.exit());
process.send?.(replica.server.port);
