/** Random programs run on the real file system with the preload's journal, and on a model of a disk. */
import fs from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { createJournal, dropUnsynced } from "../../src/faults/storage/journal.ts";
import { mulberry32 } from "../../src/faults/trigger.ts";
import { hasProc } from "../../src/kubelet/process/proc.ts";
import type { PodFaults } from "../../src/network/preload/faults/pod-faults.ts";
import { followPowerLoss } from "../../src/network/preload/faults/power-loss.ts";
import { tempDir } from "../temp-dir.ts";

const { O_APPEND, O_DSYNC, O_WRONLY } = fs.constants;
const OLD = "o".repeat(700);

let faults: PodFaults = {};
let notify = () => {};
const onChange = (listener: () => void) => {
  notify = listener;
};
followPowerLoss({ current: () => faults, peek: () => faults, onChange }, "/");

function setFaults(next: PodFaults): void {
  faults = next;
  notify();
}

/** What a volume with the file `a` holds after `work` and a power failure. With a seed, writes are torn. */
async function survivorsOf(work: (dir: string) => unknown, seed?: number): Promise<Record<string, string>> {
  const root = tempDir();
  const [dir, journal] = [join(root, "data"), join(root, "journal")];
  fs.mkdirSync(dir);
  fs.writeFileSync(join(dir, "a"), OLD);
  await createJournal(journal);
  setFaults({ journal });
  try {
    await work(dir);
    fs.writeFileSync(join(root, "outside"), "mine");
  } finally {
    setFaults({});
  }
  await dropUnsynced(journal, [{ name: "data", hostPath: dir }], 0, seed === undefined ? undefined : mulberry32(seed));
  expect(fs.readFileSync(join(root, "outside"), "utf8")).toBe("mine");
  return Object.fromEntries(fs.readdirSync(dir).map((name) => [name, fs.readFileSync(join(dir, name), "latin1")]));
}

const anyName = fc.constantFrom("a", "b", "c");
const anyStep = fc.record({
  call: fc.constantFrom(
    "append",
    "write",
    "durableWrite",
    "truncate",
    "sync",
    "syncFolder",
    "rename",
    "link",
    "unlink",
  ),
  style: fc.constantFrom("sync", "callback", "promise"),
  name: anyName,
  other: anyName,
  offset: fc.nat(1200),
  text: fc.tuple(fc.constantFrom(..."stuvwxyz"), fc.integer({ min: 1, max: 900 })).map(([x, n]) => x.repeat(n)),
});
type Step = typeof anyStep extends fc.Arbitrary<infer T> ? T : never;

/** Each step has a descriptor of its own. One whose file is missing creates it instead. */
async function perform(dir: string, { call, style, name, other, offset, text }: Step): Promise<unknown> {
  const path = join(dir, name);
  const run = (method: string, ...args: unknown[]) =>
    ({ sync: fs[`${method}Sync`], callback: promisify(fs[method]), promise: fs.promises[method] })[style](...args);
  const onFile = async (target: string, flags: number, method: string, ...args: unknown[]) => {
    await using handle = await fs.promises.open(target, flags);
    await (style === "promise" ? handle[method.replace(/^f/, "")](...args) : run(method, handle.fd, ...args));
  };
  if (!fs.existsSync(path)) return fs.writeFileSync(path, text);
  return {
    append: () => onFile(path, O_WRONLY | O_APPEND, "write", Buffer.from(text)),
    write: () => onFile(path, O_WRONLY, "write", text, offset),
    durableWrite: () => onFile(path, O_WRONLY | O_DSYNC, "writev", [Buffer.from(text)], offset),
    truncate: () => onFile(path, O_WRONLY, "ftruncate", offset),
    sync: () => onFile(path, 0, "fdatasync"),
    syncFolder: () => onFile(dir, 0, "fsync"),
    rename: () => run("rename", path, join(dir, other)),
    link: () => fs.existsSync(join(dir, other)) || run("link", path, join(dir, other)),
    unlink: () => run("unlink", path),
  }[call]();
}

/** A file is the list of its contents since the last sync, and so is the folder. */
type Versions = string[];
type Folder = Record<string, Versions | undefined>;

/** The files with a durable name, by the rules of src/faults/storage/unsynced.ts. */
function model(steps: readonly Step[]): [name: string, Versions][] {
  const folders: { files: Folder; changed: unknown[] }[] = [{ files: { a: [OLD] }, changed: [] }];
  for (const { call, name, other, offset, text } of steps) {
    const { files } = folders.at(-1);
    const setNames = (names: Folder) =>
      folders.push({
        files: { ...files, ...names },
        changed: Object.keys(names).flatMap((each) => [files[each], names[each]]),
      });
    const file = files[name];
    if (!file) {
      setNames({ [name]: ["", text] });
      continue;
    }
    const now = file.at(-1);
    const head = now.slice(0, offset).padEnd(offset, "\0");
    if (call === "append") file.push(now + text);
    if (call === "truncate") file.push(head);
    if (call === "write" || call === "durableWrite") file.push(head + text + now.slice(offset + text.length));
    if (call === "sync" || call === "durableWrite") {
      const lastChange = folders.findLastIndex(({ changed }) => changed.includes(file));
      folders.splice(0, lastChange);
      file.splice(0, file.length - 1);
    }
    if (call === "syncFolder") folders.splice(0, folders.length - 1);
    if (call === "rename" && files[other] !== file) setNames({ [name]: undefined, [other]: file });
    if (call === "link" && !files[other]) setNames({ [other]: file });
    if (call === "unlink") setNames({ [name]: undefined });
  }
  return Object.entries(folders[0].files).filter(([, file]) => file);
}

const anyProgram = fc.array(anyStep, { maxLength: 16, size: "max" });
const running = (steps: readonly Step[]) => async (dir: string) => {
  for (const step of steps) await perform(dir, step);
};

describe.runIf(hasProc)("a power failure", () => {
  test("leaves exactly what was synced", () =>
    fc.assert(
      fc.property(anyProgram, async (steps) => {
        const synced = model(steps).map(([name, [content]]) => [name, content]);
        expect(await survivorsOf(running(steps))).toEqual(Object.fromEntries(synced));
      }),
    ));

  test("that tears adds at most the beginning of each file's next change", () =>
    fc.assert(
      fc.property(anyProgram, fc.nat(), async (steps, seed) => {
        const [found, files] = [await survivorsOf(running(steps), seed), model(steps)];
        expect(Object.keys(found).sort()).toEqual(files.map(([name]) => name).sort());
        for (const [name, [synced, next = synced]] of files) {
          const torn = Array.from(next, (_, end) => next.slice(0, end) + synced.slice(end));
          expect(next.length < synced.length ? [synced, next] : [synced, ...torn]).toContain(found[name]);
        }
      }),
    ));

  test.each([
    ["an append at any byte", "a", "xy", `${OLD}x`],
    ["an overwrite between sectors", "r+", "x".repeat(600), "x".repeat(512) + OLD.slice(512)],
    ["no sector", "r+", "x".repeat(512), OLD],
    ["a replacement in place after its truncation", "w", "new", ""],
  ])("tears %s", async (_, flag, text, a) => {
    expect(await survivorsOf((dir) => fs.promises.writeFile(join(dir, "a"), text, { flag }), 1)).toEqual({ a });
  });

  test.each([
    { "data.mdb": `${"\0".repeat(24)}\xde\xc0\xef\xbe` },
    { notes: "SQLite format 3\0", "notes-wal": "frames" },
    { "MANIFEST-000002": "edits", CURRENT: "MANIFEST-000002\n", "000005.ldb": "rows" },
  ])("spares a database that native code may have synced, but not its neighbour: %#", async (files) => {
    const found = await survivorsOf((dir) => {
      for (const [name, text] of Object.entries({ ...files, a: "+" }))
        fs.appendFileSync(join(dir, name), text, "latin1");
    });
    expect(found).toEqual({ ...files, a: OLD });
  });
});
