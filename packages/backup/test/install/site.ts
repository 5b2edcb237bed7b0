/** An archive of the toy store, and empty members with real receivers. */
import { createHash } from "node:crypto";
import { appendFileSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { installBackup } from "../../src/archive.ts";
import { InstallReceiver } from "../../src/member.ts";
import { openScratch } from "../../src/scratch.ts";
import { valuesOf } from "../archive/toy.ts";
import { every, HOME, World } from "../archive/world.ts";

const SECRET = "a secret that only the members of this test know";

export class ToyMember {
  freeBytes = 2 ** 30;
  secret = SECRET;
  receivedBytes = 0;
  /** What it serves, and from which job. */
  data: { jobId?: string; values: string } | undefined;
  /** Runs after each piece of the base, before the digest, and before a commit. */
  on: (event: "piece" | "digest" | "commit", dir: string) => unknown = () => undefined;
  receiver: InstallReceiver;
  port = 0;
  readonly id: string;
  readonly shard: number;
  readonly dir: string;

  constructor(id: string, shard: number, dir: string) {
    [this.id, this.shard, this.dir] = [id, shard, dir];
  }

  async restart() {
    await this.receiver?.stop();
    const installer = {
      state: (job) => ({
        kind: this.data ? (job && job.id === this.data.jobId ? "installed" : "occupied") : "waiting",
      }),
      freeBytes: async () => this.freeBytes,
      stage: ({ dir }, history) => this.#stage(dir, history),
      commit: async ({ dir, job }) => {
        await this.on("commit", dir);
        this.data = { jobId: job.id, values: valuesIn(dir) };
      },
    };
    const address = { host: "127.0.0.1", port: 0 };
    this.receiver = await InstallReceiver.open({ ...this, secrets: () => [this.secret], installer, address });
    this.port = await this.receiver.listen();
  }

  async #stage(dir: string, history) {
    const [base, log] = [join(dir, "base"), join(dir, "log")];
    for (const file of [base, log]) appendFileSync(file, "");
    for await (const bytes of history.read("values.json", statSync(base).size)) {
      appendFileSync(base, bytes);
      this.receivedBytes += bytes.length;
      await this.on("piece", dir);
    }
    // Each value in the log is one letter.
    for await (const entries of history.entries(history.base.position.index + statSync(log).size))
      appendFileSync(log, valuesOf(entries).join(""));
    await this.on("digest", dir);
    return { digest: createHash("sha256").update(valuesIn(dir)).digest("hex") };
  }
}

const valuesIn = (dir: string): string =>
  (JSON.parse(readFileSync(join(dir, "base"), "utf8")).join("") + readFileSync(join(dir, "log"))).trim();

/** Each shard has "abcdefgh", and two members. The base backups begin with `paddingBytes` blanks. */
export async function startSite({ shards = 1, paddingBytes = 0 } = {}) {
  const world = new World(shards);
  world.store.write(" ".repeat(paddingBytes));
  const source = world.store.source();
  // The toy's digest is as long as its data.
  const takeBase = async (...args) => ({ ...(await source.takeBase(...args)), digest: "short" });
  const agent = world.start({ schedule: every(5000), source: { ...source, takeBase } });
  for (let shard = 0; shard < shards; shard++) await world.write("abcdefgh", shard);
  await world.run(1500);
  agent.kill();
  const folder = await openScratch({});
  const members = Array.from(
    { length: 2 * shards },
    (_, i) => new ToyMember(`toy-${i}`, i >> 1, join(folder.scratch, `${i}`)),
  );
  for (const member of members) await member.restart();
  const survey = async () => ({
    members: members.map(({ id, shard, port }) => ({ id, shard, port, host: "127.0.0.1" })),
    secrets: [SECRET],
    review: () => site.verdict,
  });
  const system = { ...world.store.system, install: { survey, neededBytes: (_, storedBytes) => storedBytes } };
  const { destination } = world;
  const site = {
    world,
    members,
    verdict: { summary: "some values" } as object,
    served: () => members.map(({ data }) => data?.values),
    install: (options = {}) =>
      installBackup(system, { destination, recordIn: destination, location: HOME, findMembersMs: 0, ...options }),
    async [Symbol.asyncDispose]() {
      for (const { receiver } of members) await receiver.stop();
      await folder[Symbol.asyncDispose]();
    },
  };
  return site;
}
