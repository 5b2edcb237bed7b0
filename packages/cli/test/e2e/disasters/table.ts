/**
 * The table of disasters: what happens to empty disks, old disks and copies, in the same rows for every system. In each
 * cell the right data is served, or nothing is served and the product names a command that works. No last copy is deleted.
 *
 * The rows share one cluster, one archive and one production. The copies come first, so that every later restore must find
 * production's data among theirs. A row also runs alone, with `-t TITLE`. `DISASTER_TRACE=1` prints every command.
 */
import { join } from "node:path";
import { createClient, fromKubeconfig, nameOf } from "@coracle/kube";
import { poll, program } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { forgetfulDns, install } from "../installation.ts";
import { cloneOf, deleteDisks, emptyDisks, revertDisks, takeSnapshot } from "./disks.ts";
import { ACCEPT, diagnose, recover, restore } from "./operator.ts";
import { RETENTION_MS, Site, TIMEOUT_MS, type World } from "./site.ts";
import type { Subject } from "./subject.ts";

interface Scene {
  readonly production: Site;
  /** A second installation with the same destination, while there is one. */
  staging?: Site | undefined;
}

interface Row {
  readonly title: string;
  appliesTo?(subject: Subject): boolean;
  /** Resolves with the outcome in a few words. */
  run(scene: Scene): Promise<string>;
}

const rows: readonly Row[] = [
  {
    title: "a clone beside the original",
    async run({ production }) {
      const clone = await cloneOf(production, "clone");
      return thenRemove(clone, () => judgeCopy(clone, production, "clone"));
    },
  },
  {
    title: "two installations on one prefix",
    async run(scene) {
      const { production } = scene;
      const staging = await stagingOf(scene);
      const { code, output } = await staging.sh(`${restoreOfMoment(staging, production)} --yes`);
      expect([code, output]).toEqual([1, expect.stringContaining(`--store ${production.archived.store} `)]);
      await expectApart(staging, production);
      return "each restores its own backups, and the other's only with --store";
    },
  },
  {
    title: "a second restore",
    async run(scene) {
      const { production } = scene;
      const staging = await stagingOf(scene);
      const { judgeSecondRestore } = production.world.subject;
      return thenRemove(staging, async () => {
        const named = `${restoreOfMoment(staging, production)} --store ${production.archived.store}`;
        if (judgeSecondRestore) return await judgeSecondRestore(staging, production, named);
        const command = await restore(staging, restoreOfMoment(staging, production), production.archived.store);
        staging.marks = production.marks;
        return `after ${command}, ${await judgeCopy(staging, production, "restore")}`;
      });
    },
  },
  {
    title: "all disks empty",
    async run({ production }) {
      await emptyDisks(production);
      return recover(production);
    },
  },
  {
    // Nobody takes a backup in between, and this time the PVCs go too.
    title: "a second disaster after the first",
    async run({ production }) {
      await deleteDisks(production);
      return recover(production);
    },
  },
  {
    title: "all disks old",
    async run({ production }) {
      const snapshot = await takeSnapshot(production);
      await production.untilServing();
      await production.write("after-snapshot");
      await revertDisks(production, snapshot);
      return recover(production);
    },
  },
  {
    title: "a loss that is accepted by mistake",
    appliesTo: ({ canStartEmpty = false }) => canStartEmpty,
    async run({ production }) {
      await production.write("before-loss");
      const { marks, archived } = production;
      await emptyDisks(production);
      await production.ok((await diagnose(production, ACCEPT)).replace(/ accept-loss \S+/, "$& --yes"));
      production.marks = [];
      await production.untilServing();
      await production.write("after-loss");
      await outliveRetention(production);
      const moment = `--to-time ${new Date(archived.timeMs).toISOString()} --backup-key backup.key`;
      const command = await restore(production, `${production.command("restore")} ${moment}`, archived.store);
      production.marks = marks;
      await production.untilServing();
      return `an empty store is served, and after the retention the data still comes back by: ${command}`;
    },
  },
];

const rowsOf = (subject: Subject): readonly Row[] => [
  ...rows.filter(({ appliesTo }) => appliesTo?.(subject) ?? true),
  ...Object.entries(subject.moreRows ?? {}).map(([title, run]) => ({ title, run: (scene) => run(scene.production) })),
];

async function stagingOf(scene: Scene): Promise<Site> {
  if (scene.staging) return scene.staging;
  scene.staging = new Site(scene.production.world, "staging");
  await scene.staging.up();
  await scene.staging.write("staging");
  return scene.staging;
}

/** For a moment that only the other has. */
const restoreOfMoment = (site: Site, other: Site): string =>
  `${site.command("restore")} --to-time ${new Date(other.archived.timeMs).toISOString()} --backup-key backup.key`;

async function judgeCopy(copy: Site, production: Site, kind: "clone" | "restore"): Promise<string> {
  const { subject } = production.world;
  if (subject.judgeCopy) return subject.judgeCopy(copy, production, kind);
  await Promise.all([copy.untilServing(), production.untilServing()]);
  await production.write("production");
  // The copy has the newest backups from now on.
  await copy.write(copy.namespace);
  await expectApart(copy, production);
  return "the copy serves the same data, and archives apart";
}

async function expectApart(...sites: readonly [Site, Site]): Promise<void> {
  expect(sites[0].archived.store).not.toBe(sites[1].archived.store);
  const expectOwn = async (site: Site) => {
    await site.untilServing();
    const { latest, text } = await site.backups();
    if (latest) return expect(latest.store, `the store of ${site.namespace}, in:\n${text}`).toBe(site.archived.store);
    // A store that was last seen before this one began may be what it is to recover, so the operator is asked.
    const { code, output } = await site.sh(`${site.command("restore")} --from agent --backup-key backup.key --dry-run`);
    expect([code, output]).toEqual([1, expect.stringMatching(`--store ${site.archived.store} .*the running store`)]);
  };
  await Promise.all(sites.map(expectOwn));
}

/** Takes backups until retention has deleted one that is newer than the loss. */
async function outliveRetention(site: Site): Promise<void> {
  await site.backUp();
  const first = site.archived;
  const hasExpired = async () => {
    await poll(Date.now, (nowMs) => nowMs > site.archived.timeMs + RETENTION_MS / 2);
    await site.backUp();
    const { bases } = (await site.backups()).stores.find(({ store }) => store === first.store);
    return bases.every(({ timeMs }) => timeMs !== first.timeMs);
  };
  await poll(hasExpired, Boolean, TIMEOUT_MS);
}

/** `reached` has the newest restorable moment of each store with data, as of the last call. */
async function expectNoCopyLost(site: Site, reached: Map<string, number>): Promise<void> {
  const { stores, text } = await site.backups();
  const now = new Map(stores.filter(({ hasData }) => hasData).map((each) => [each.store, each.restorableAtMs ?? 0]));
  for (const [store, timeMs] of reached)
    expect(now.get(store), `${store}, in:\n${text}`).toBeGreaterThanOrEqual(timeMs);
  for (const [store, timeMs] of now) reached.set(store, timeMs);
}

/** The ends of all logs, since the cluster is gone by the time that anybody reads of a failure. */
async function printLogs(...sites: readonly Site[]): Promise<void> {
  for (const site of sites)
    for (const pod of await site.pods()) {
      const { output } = await site.sh(`kubectl logs -n ${site.namespace} ${nameOf(pod)} --tail 12`);
      console.log(`${site.namespace}/${nameOf(pod)}\n${output}`);
    }
}

async function thenRemove(site: Site, judge: () => Promise<string>): Promise<string> {
  try {
    return await judge();
  } catch (error) {
    console.log(await site.status());
    await printLogs(site);
    throw error;
  } finally {
    await site.remove();
  }
}

export function describeDisasters(subject: Subject): void {
  describe.runIf(program("kubectl"))(`${subject.name} in the table of disasters`, { timeout: 4 * TIMEOUT_MS }, () => {
    const reached = new Map<string, number>();
    let world: World;
    let scene: Scene;

    beforeAll(async () => {
      const coracle = await install(forgetfulDns);
      world = { subject, coracle, marks: [] } as World;
      await coracle.ok("coracle cluster start");
      world = { ...world, kube: createClient(await fromKubeconfig([join(coracle.home, "kubeconfig")])) };
      scene = { production: new Site(world, "production") };
      await scene.production.up();
      await scene.production.write("first");
    }, 4 * TIMEOUT_MS);
    afterAll(async () => {
      world?.kube?.close();
      await world?.coracle.remove();
    });

    for (const { title, run } of rowsOf(subject))
      it(title, async ({ onTestFailed }) => {
        onTestFailed(() => printLogs(scene.production, new Site(world, "staging")), TIMEOUT_MS);
        const startedMs = Date.now();
        const outcome = await run(scene);
        await subject.check?.(scene.production);
        await expectNoCopyLost(scene.production, reached);
        console.log(`${subject.name}, ${title}: ${outcome} (${Math.round((Date.now() - startedMs) / 1000)} s)`);
      });
  });
}
