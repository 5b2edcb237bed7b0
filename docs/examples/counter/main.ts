/** A replicated counter: POST adds one, GET reads. Whoever holds the Lease answers; what it has answered is on the disk of every in-sync replica. */
import { createServer } from "node:http";
import { connectKube } from "@coracle/kube";
import { type Candidacy, guardData, LeaseLogError } from "@coracle/lease-log";
import {
  createElection,
  createLogger,
  discover,
  electionTimingFromEnv,
  keepRoleLabel,
  kubeLease,
  logSink,
  monitorIntegrity,
  podIdentity,
  runPod,
  serveHealth,
} from "@coracle/pod";
import { Counter, STATE_FILE } from "./counter.ts";

const ADD_ONE = Buffer.from("+1");
const dir = process.env.DATA_DIR ?? "data";

const identity = podIdentity();
const logger = createLogger({ fields: { pod: identity.name } });
const kube = await connectKube();
const health = await serveHealth({ port: 8080 });
const peers = discover({ kube, logger, port: 7000 });
const election = createElection({
  access: kubeLease(kube, { name: "counter-leader", namespace: identity.namespace }),
  identity,
  timing: electionTimingFromEnv(),
  candidacy: (record): Candidacy => log.candidacy(record),
  logger,
});
const guard = await guardData({
  id: identity.name,
  dir,
  stateFiles: [STATE_FILE],
  peers,
  host: "0.0.0.0",
  port: 7000,
  logger: logSink(logger),
  ignoreDamage: process.env.IGNORE_DAMAGE === "true",
  restart: () => process.kill(process.pid, "SIGTERM"), // The kubelet starts it again.
});
const { quarantine } = guard;
const monitor = monitorIntegrity({
  source: guard,
  quarantine,
  health,
  logger,
  member: identity.name,
  prefix: "counter",
});
monitor.start();
// If the data is damaged, this waits until there is an intact primary to copy from.
const { counter, log } = await guard.open(async () => {
  const counter = await Counter.open(dir);
  const timing = { bootstrapWaitMs: Infinity }; // A silent peer may have the data.
  return { counter, log: await guard.openLog({ arbiter: election, stateMachine: counter, mode: "sync", timing }) };
});
const label = keepRoleLabel({ kube, identity, election, leaderValue: "leader", logger });

const server = createServer(async ({ method }, response) => {
  try {
    if (method !== "POST") await log.readBarrier();
    const value = method === "POST" ? await log.propose(ADD_ONE) : counter.value;
    response.end(`${value}\n`);
  } catch (error) {
    // 503: certainly not done. 504: it may count, or not; only the client can tell whether adding again would be wrong.
    const isUnknown = error instanceof LeaseLogError && error.code === "indeterminate";
    // Closed, so that the client's next connection may go to another pod: this one may keep its label while it can't reach the API.
    response
      .writeHead(isUnknown ? 504 : 503, { connection: "close" })
      .end(`${error instanceof Error ? error.message : error}\n`);
  }
});

await runPod({
  logger,
  health,
  phases: [
    { name: "health", stop: () => health.stop() },
    { name: "peers", stop: () => peers.stop() },
    { name: "guard", stop: () => guard.stop() },
    { name: "label", stop: () => label.stop() },
    { name: "log", start: () => log.start() },
    { name: "election", start: () => election.start(), stop: () => election.stop() },
    // Stopped before the election: a primary that leaves hands the Lease over to a replica that has everything.
    { name: "replica", stop: () => log.stop() },
    { name: "scrubber", stop: () => monitor.stop() },
    { name: "http", start: () => void server.listen(8000), stop: () => void server.close() },
  ],
});
