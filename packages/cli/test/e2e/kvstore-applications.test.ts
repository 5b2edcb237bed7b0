/**
 * Sidekiq, Celery and BullMQ work through a Service that follows two seconds late, as kube-proxy may, while each member
 * has a quarter of a core. Each program adds numbered jobs and runs them, and prints `sent N`, `ran N` or `failed WHY`.
 * It prints `requeued N` before it runs a job that its own worker has put back.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdir, readFile } from "node:fs/promises";
import { type AddressInfo, connect, createServer } from "node:net";
import { basename, join } from "node:path";
import { createInterface } from "node:readline";
import { allowsCpuLimits, eventually, libraries, limitCpu, program, until } from "@coracle/testing";
import { Redis } from "ioredis";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { type Installation, install } from "./installation.ts";

/** What the manifests request. */
const CORES = 0.25;
const SERVICE_LAG_MS = 2000;
const PORT = 5555;
const SIDEKIQ_THREADS = 4;
/** Debian's packages are for this one, whichever is first on the PATH. */
const PYTHON = "/usr/bin/python3";

const bullmq = libraries("bullmq", "ioredis");
const canRun = bullmq && ["kubectl", "sidekiq", "celery"].every(program) && allowsCpuLimits();

let coracle: Installation;
/** What the programs have written to their standard error. It tells on which connection a job was lost. */
const complaints: string[] = [];
const cleanups: (() => unknown)[] = [];

function start([command, ...args]: string[], env: object, onLine: (words: string[]) => void): void {
  const cwd = join(import.meta.dirname, "applications");
  const child = spawn(command, args, { cwd, env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "pipe"] });
  createInterface(child.stderr).on("line", (line) => complaints.push(`${basename(command)}: ${line}`));
  const closed = once(child, "close");
  createInterface(child.stdout).on("line", (line) => onLine(line.split(" ").filter(Boolean)));
  cleanups.push(() => child.kill("SIGKILL") && closed);
}

const watch = (what: string, fields: string, onChange: (words: string[]) => void) =>
  start(
    ["kubectl", "get", ...what.split(" "), "-n", "kvstore", "--watch", "-o", `jsonpath=${fields}{"\\n"}`],
    { KUBECONFIG: join(coracle.home, "kubeconfig") },
    onChange,
  );

/** As kube-proxy: tries one endpoint for each connection, and leaves open connections where they are. */
async function startLaggingService() {
  const service = { port: 0, endpoints: [] as string[], timesEmpty: 0, connections: new Map<object, string>() };
  watch("endpoints kvstore-master", "{.subsets[*].addresses[*].ip}", (endpoints) => {
    if (endpoints.length === 0) service.timesEmpty++;
    setTimeout(() => Object.assign(service, { endpoints }), SERVICE_LAG_MS).unref();
  });
  let turn = 0;
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (client) => {
    const host = service.endpoints[turn++ % service.endpoints.length];
    if (!host) return client.resetAndDestroy();
    const member = connect({ host, port: PORT, noDelay: true, allowHalfOpen: true });
    service.connections.set(member, host);
    for (const event of ["end", "close"]) member.on(event, () => service.connections.delete(member));
    client.on("error", () => member.destroy()).pipe(member);
    member.on("error", () => client.destroy()).pipe(client);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanups.push(() => server.close());
  await until(() => service.endpoints.length > 0);
  return Object.assign(service, { port: (server.address() as AddressInfo).port });
}

/** A pod gets its quota once it is ready, since a start would take most of this test's time. Returns the limited pods. */
function limitMembers(): Set<string> {
  const limited = new Set<string>();
  const quotas = new Map([0, 1, 2].map((n) => [`kvstore-${n}`, limitCpu(CORES)]));
  for (const quota of quotas.values()) cleanups.push(() => quota[Symbol.dispose]());
  const fields = "{.metadata.name} {.metadata.uid} {.status.containerStatuses[0].ready}{.metadata.deletionTimestamp}";
  watch("pods -l app=kvstore", fields, async ([name, uid, isReady]) => {
    for (const pid of isReady === "true" ? (await readdir("/proc")).map(Number).filter(Boolean) : []) {
      const read = (file: string) => readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "");
      if (!/kvstore.*\bserver\b/.test(await read("cmdline"))) continue;
      if (!(await read("environ")).includes(`POD_UID=${uid}`)) continue;
      quotas.get(name).add(pid);
    }
    if (isReady === "true") limited.add(name);
  });
  return limited;
}

function startApplication(name: string, command: string[], url: string) {
  const seen = { name, sent: [] as string[], ran: [] as string[], requeued: [] as string[], failed: [] as string[] };
  start(command, { REDIS_URL: url, C_FORCE_ROOT: "1" }, ([what, ...rest]) => {
    if (what === "sent" || what === "ran" || what === "requeued" || what === "failed") seen[what].push(rest.join(" "));
  });
  return seen;
}

describe.runIf(canRun)("job queues on members that are short of CPU time", () => {
  let service: Awaited<ReturnType<typeof startLaggingService>>;
  let applications: ReturnType<typeof startApplication>[];

  beforeAll(async () => {
    coracle = await install();
    await coracle.ok("coracle up kvstore");
    service = await startLaggingService();
    const url = `redis://127.0.0.1:${service.port}`;
    applications = [
      startApplication("Sidekiq", ["sidekiq", "-r", "./sidekiq.rb", "-c", `${SIDEKIQ_THREADS}`], url),
      startApplication("Celery", [PYTHON, "-B", "tasks.py"], url),
      startApplication("BullMQ", [process.execPath, "bullmq.mjs", bullmq.resolve("bullmq")], url),
    ];
    await settle();
    const limited = limitMembers();
    await until(() => limited.size === 3);
  });
  beforeEach(({ onTestFailed }) => {
    complaints.length = 0;
    onTestFailed(() => console.log(complaints.join("\n")));
  });
  afterAll(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
    await coracle?.remove();
  });

  const lease = (field: string) =>
    coracle.ok(`kubectl get lease -n kvstore kvstore-leader -o jsonpath='{.spec.${field}}'`);
  const epoch = async () => Number(await lease("leaseTransitions"));

  /** Waits until all are connected to the primary itself, and have run jobs that they have sent there. */
  async function settle(): Promise<void> {
    await eventually(async () => {
      const pod = await lease("holderIdentity");
      const address = await coracle.ok(`kubectl get pod -n kvstore '${pod}' -o jsonpath='{.status.podIP}'`);
      expect([...new Set([...service.endpoints, ...service.connections.values()])]).toEqual([address]);
    });
    const runsMore = ({ name, sent, ran }: (typeof applications)[number]) => {
      const later = sent.length + 5;
      return until(() => sent.slice(later).some((job) => ran.includes(job)), `new jobs of ${name}`);
    };
    await Promise.all(applications.map(runsMore));
  }

  async function expectJobsRun(maxLost: Record<string, number> = {}): Promise<void> {
    for (const { name, sent, ran } of applications) {
      const due = [...sent];
      const lost = () => due.filter((job) => !ran.includes(job));
      await eventually(() => expect(lost().length, `${name} lost ${lost()}`).toBeLessThanOrEqual(maxLost[name] ?? 0));
    }
  }

  async function expectUnnoticed(): Promise<void> {
    await settle();
    expect(applications.flatMap(({ name, failed }) => failed.map((why) => `${name}: ${why}`))).toEqual([]);
    expect(service.timesEmpty).toBe(0);
    await expectJobsRun();
    for (const { name, ran, requeued } of applications) {
      const countIn = (jobs: string[], job: string) => jobs.filter((each) => each === job).length;
      const doubled = ran.filter((job) => countIn(ran, job) > 1 + countIn(requeued, job));
      expect(doubled, name).toEqual([]);
    }
  }

  it("a switchover costs no error, and neither loses nor doubles a job", async () => {
    // This one comes through the embedded cluster's own Service, which must not reset it.
    const host = await coracle.ok("kubectl get service -n kvstore kvstore-master -o jsonpath='{.spec.clusterIP}'");
    const errors: Error[] = [];
    const subscriber = new Redis({ host, port: PORT }).on("error", (error) => errors.push(error));
    cleanups.push(() => subscriber.disconnect());
    await subscriber.subscribe("news");
    await coracle.ok("coracle switchover kvstore --to kvstore-1");
    await expectUnnoticed();
    expect(errors).toEqual([]);
  });

  it("so does a rollout, which changes the primary once", async () => {
    const before = await epoch();
    await coracle.ok("kubectl rollout restart -n kvstore statefulset/kvstore");
    await coracle.ok("kubectl rollout status -n kvstore statefulset/kvstore");
    await expectUnnoticed();
    expect(await epoch()).toBe(before + 1);
  });

  it("after a kill all go on, and only queues that fetch by BRPOP may lose a job for each fetch", async () => {
    const before = await epoch();
    await coracle.ok("coracle fault add kill namespace=kvstore selector=role=master");
    await until(async () => (await epoch()) > before);
    await settle();
    expect(applications.flatMap(({ failed }) => failed).join("\n")).not.toMatch(/MOVED|CLUSTERDOWN/);
    await expectJobsRun({ Sidekiq: SIDEKIQ_THREADS, Celery: 1 });
  });
});
