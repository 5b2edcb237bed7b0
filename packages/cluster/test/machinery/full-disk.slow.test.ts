/** Tests the cluster's state on a disk that is really full: a small tmpfs, which only root may mount. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtemp, rm, stat, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { ApiRegistry } from "../../src/machinery/api-registry.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import { configMap, fixedClock, plan, pod } from "./support.ts";

let disk: string;
let isMounted = false;
let registry: ApiRegistry | undefined;

beforeEach(async () => {
  disk = await mkdtemp(join(tmpdir(), "state-full-"));
  const { status, stderr } = spawnSync("mount", ["-t", "tmpfs", "-o", "size=16m", "tmpfs", disk]);
  isMounted = status === 0;
  if (!isMounted) console.warn(`SKIPPED: tests of a full disk need to mount a tmpfs: ${stderr}`);
});
afterEach(async () => {
  await registry?.close();
  registry = undefined;
  if (isMounted) execFileSync("umount", ["-l", disk]);
  await rm(disk, { recursive: true, force: true });
});

const open = async (): Promise<ApiRegistry> => {
  registry = await openRegistry({ dir: join(disk, "state"), plan, clock: fixedClock(), pollMs: 50 });
  return registry;
};
/** Room for the next snapshot is reserved soon after a change. */
const reserved = () =>
  stat(join(disk, "state", "snapshot.new")).then(
    ({ size }) => size,
    () => 0,
  );
const fillDisk = () => spawnSync("dd", ["if=/dev/zero", `of=${join(disk, "filler")}`, "bs=4k"]);
const refused = { reason: "InsufficientStorage", code: 507, message: expect.stringMatching(/nearly full.*Deletions/) };
const names = (from: ApiRegistry) => from.list("configmaps").map(({ metadata }) => metadata.name);

it("on a disk that others filled, only deletions and small writes succeed until there is space again", {
  timeout: 60_000,
}, async (context) => {
  if (!isMounted) return context.skip();
  const full = await open();
  const create = (name: string) => full.create("configmaps", configMap(name, { text: "x".repeat(50_000) }));
  for (let i = 0; i < 20; i++) await create(`c-${i}`);
  await full.create("pods", pod("ends"));
  await expect.poll(reserved).toBeGreaterThan(1_250_000);
  fillDisk();
  await expect
    .poll(() =>
      create("late").then(
        () => full.delete("configmaps", "default", "late"),
        (e) => e,
      ),
    )
    .toMatchObject(refused);
  // Together, these changes need many times the room that the log has.
  const note = (i: number) =>
    full.modify("pods", "default", "ends", (draft) => {
      draft.metadata = { ...draft.metadata, annotations: { i: String(i).padEnd(3000) } };
    });
  // The first change makes the state larger, so it may have to wait until the log has room.
  await expect.poll(() => note(0).then(() => "taken", String)).toBe("taken");
  for (let i = 1; i < 1000; i++) await note(i);
  for (let i = 0; i < 10; i++) await full.delete("configmaps", "default", `c-${i}`);
  await expect(create("late")).rejects.toMatchObject(refused);
  await rm(join(disk, "filler"));
  await expect.poll(() => create("after").then(() => "created", String)).toBe("created");
  const left = names(full);
  expect(left).toEqual(["after", ...Array.from({ length: 10 }, (_, i) => `c-${10 + i}`)]);
  await full.close();
  const again = await open();
  expect(names(again)).toEqual(left);
  expect(again.get("pods", "default", "ends")?.metadata.annotations?.i?.trim()).toBe("999");
});

it.for([1, 4, 20])(
  "on a full disk, the log leaves room for the next snapshot although the last one was much smaller (%i writers)",
  async (writers, context) => {
    if (!isMounted) return context.skip();
    const full = await open();
    await expect.poll(reserved).toBeGreaterThan(0);
    for (let i = 0; i < 20; i++) await full.create("configmaps", configMap(`c-${i}`, { text: "x".repeat(50_000) }));
    await expect.poll(reserved).toBeGreaterThan(1_250_000);
    fillDisk();
    const rewrite = async (name: string) => {
      for (let i = 0; i < 200 / writers; i++)
        await full.modify("configmaps", "default", name, (draft) => {
          draft.data = { text: String(i).padEnd(49_000 - i) };
        });
    };
    await Promise.all(names(full).slice(0, writers).map(rewrite));
    await full.close();
    const again = await open();
    expect(again.get("configmaps", "default", "c-0")?.data?.text?.trim()).toBe(String(200 / writers - 1));
  },
);

it("if the registry itself filled the disk, deletions succeed, also after a restart, and then writes", {
  timeout: 60_000,
}, async (context) => {
  if (!isMounted) return context.skip();
  let full = await open();
  const create = (name: string, i: number) =>
    full.create("configmaps", configMap(`${name}-${i}`, { text: "x".repeat(1 + ((i * 77_773) % 400_000)) })).then(
      () => true,
      (error) => {
        expect(error).toMatchObject(refused);
        return false;
      },
    );
  /** The log frees the room that it has used, so a later attempt may succeed after a refusal. */
  const writer = async (name: string) => {
    for (let i = 0, refusals = 0; refusals < (names(full).length > 15 ? 20 : 250);) {
      if (await create(name, i)) [i, refusals] = [i + 1, 0];
      else {
        refusals++;
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  };
  const fill = async (): Promise<number> => {
    await Promise.all(["a", "b", "c"].map(writer));
    return names(full).length;
  };
  const empty = () => Promise.all(names(full).map((name) => full.delete("configmaps", "default", name)));
  const count = await fill();
  expect(count).toBeGreaterThan(15);
  const filled = names(full);
  await full.close();
  full = await open();
  expect(names(full)).toEqual(filled);
  await empty();
  // How many more fit depends on when the next snapshot replaces the last, larger one and frees its room.
  expect(await fill()).toBeGreaterThan(10);
  await empty();
  await expect.poll(() => create("last", 1)).toBe(true);
});

it("a write that waits too long for disk space is refused, and leaves no trace", {
  timeout: 60_000,
}, async (context) => {
  if (!isMounted) return context.skip();
  const full = await open();
  const write = (i: number, text: string) =>
    full.modify("configmaps", "default", `c-${i}`, (draft) => {
      draft.data = { text: text.repeat(50_000) };
    });
  for (let i = 0; i < 20; i++) await full.create("configmaps", configMap(`c-${i}`, { text: "a".repeat(50_000) }));
  await expect.poll(reserved).toBeGreaterThan(1_250_000);
  // Restore the state that an earlier version left, which did not reserve room for a snapshot.
  await truncate(join(disk, "state", "snapshot.new"));
  fillDisk();
  const texts = Array.from({ length: 20 }, () => "a");
  const outcomes: unknown[] = [];
  for (const text of "bcd")
    await Promise.all(
      texts.map((_, i) =>
        write(i, text).then(
          () => {
            texts[i] = text;
          },
          (error) => outcomes.push(error),
        ),
      ),
    );
  expect(outcomes.length).toBeGreaterThan(0);
  for (const outcome of outcomes) expect(outcome).toMatchObject(refused);
  const stored = (from: ApiRegistry) => from.list("configmaps").map(({ data }) => data?.text?.[0]);
  const expected = () => names(full).map((name) => texts[Number(name.slice(2))]);
  expect(stored(full)).toEqual(expected());
  await rm(join(disk, "filler"));
  await write(7, "e");
  texts[7] = "e";
  await full.close();
  expect(stored(await open())).toEqual(expected());
});
