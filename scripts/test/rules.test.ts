import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { importsOf, readSources, root, type SourceFile } from "@coracle/testing";
import { parseAst } from "rolldown/parseAst";
import { describe, expect, it } from "vitest";
import { folderCycles, loadCycles } from "./cycles.ts";

const sources = readSources();

/**
 * Which of the project's packages each package may import, besides `base`. Everything else is forbidden. `sim` is for
 * tests and drills.
 */
const allowed: Readonly<Record<string, readonly string[]>> = {
  "packages/base": [],
  "packages/wal": [],
  "packages/wire": [],
  "packages/kube": [],
  "packages/sim": [],
  "packages/testing": [],
  "packages/rollout-guard": ["kube"],
  "packages/pod": ["kube", "rollout-guard"],
  "packages/lease-log": ["wal", "wire"],
  "packages/raft": ["wal", "wire"],
  "packages/bft": ["wal", "wire"],
  "packages/evm": [],
  "packages/cluster": ["wal"],
  "packages/backup": ["kube", "pod", "wire"],
  "packages/drill": ["backup", "kube", "sim"],
  "packages/bridge": ["sim"],
  "packages/cli": ["backup", "bridge", "cluster", "drill", "kube", "rollout-guard"],
};
/** Systems may only use `drill` in their drill modules, which no program of a pod imports. */
const allowedToSystems = ["backup", "drill", "pod", "kube", "lease-log", "raft", "bft", "evm", "bridge", "wal", "wire"];

/**
 * The code that makes decisions. It receives time, randomness and messages from outside, so that one seeded simulator
 * can test all of it.
 */
const pureParts = [
  "packages/base/src/slow-members/judge.ts",
  "packages/base/src/slow-members/monitor.ts",
  "packages/lease-log/src/core/",
  "packages/pod/src/election/decide.ts",
  ...["compare", "member", "record", "update"].map((name) => `packages/pod/src/witness/${name}.ts`),
  "packages/raft/src/core/",
  "packages/bft/src/core/",
  "packages/rollout-guard/src/core/",
  "systems/kvstore/src/shards/settings/",
  "systems/mojave/src/fees/",
  "packages/bridge/src/",
  "packages/cluster/src/kubelet/pod/decide.ts",
];
const impure =
  /\bDate\.now\b|\bnew Date\(\)|\bperformance\b|\bMath\.random\b|\bset(Timeout|Interval|Immediate)\b|from "node:/;

/** State machines, which read better whole than split. */
const tooLong: readonly string[] = ["systems/kvstore/src/store/lmdb-store.ts"];
const MAX_FILE = 400;

const offenders = (isOffender: (file: SourceFile) => boolean): string[] =>
  sources.filter(isOffender).map(({ path }) => path);

const awaitsOutsideFunctions = (node) =>
  typeof node === "object" &&
  node !== null &&
  !/Function/.test(node.type) &&
  (node.type === "AwaitExpression" || node.await === true || Object.values(node).some(awaitsOutsideFunctions));

describe("imports", () => {
  it("go only to the packages that are allowed", () => {
    const wrong = sources.flatMap((file) =>
      importsOf(file)
        .filter((name) => name.startsWith("@coracle/") && name.split("/")[1] !== "base")
        .filter((name) => !(allowed[file.home] ?? allowedToSystems).includes(name.split("/")[1] ?? ""))
        .map((name) => `${file.path} imports ${name}`),
    );
    expect(wrong).toEqual([]);
  });

  it("never reach into another package by path", () => {
    const wrong = sources.flatMap((file) => {
      const depth = file.path.split("/").length - 3;
      return importsOf(file).filter(
        (name) => (name.match(/\.\.\//g) ?? []).length >= depth && depth > 0 && name.startsWith("../".repeat(depth)),
      );
    });
    expect(wrong).toEqual([]);
  });

  it("form no cycle of folders, not even by types", () => {
    expect(folderCycles(sources)).toEqual([]);
  });

  it("form no cycle of files at run time", () => {
    expect(loadCycles(sources)).toEqual([]);
  });

  it("are declared by the package that uses them", () => {
    const wrong = sources.flatMap((file) => {
      const manifest = JSON.parse(readFileSync(join(root, file.home, "package.json"), "utf8"));
      const dependencies = manifest[file.home === "packages/testing" ? "devDependencies" : "dependencies"] ?? {};
      return importsOf(file)
        .filter((name) => !/^(\.|node:|kubernetes-types\/)/.test(name))
        .map((name) =>
          name
            .split("/")
            .slice(0, name.startsWith("@") ? 2 : 1)
            .join("/"),
        )
        .filter((name) => !(name in dependencies))
        .map((name) => `${file.path} uses ${name}`);
    });
    expect(wrong).toEqual([]);
  });

  it("keep clocks, sockets, disks, timers and randomness out of the deterministic cores", () => {
    const pure = sources.filter(({ path }) => pureParts.some((part) => path.startsWith(part)));
    expect(pureParts.filter((part) => !pure.some(({ path }) => path.startsWith(part)))).toEqual([]);
    expect(pure.filter(({ text }) => impure.test(text)).map(({ path }) => path)).toEqual([]);
  });
});

describe("the search for cycles", () => {
  const filesOf = (texts: Record<string, string>): SourceFile[] =>
    Object.entries(texts).map(([path, text]) => ({ path, home: "", text }));

  it("finds two nested folders that import each other's types through different files", () => {
    const files = filesOf({
      "src/deep/a/one.ts": 'import { x } from "../b/one.ts";',
      "src/deep/b/two.ts": 'import type { Y } from "../a/two.ts";',
    });
    expect(folderCycles(files).map((cycle) => cycle.toSorted())).toEqual([
      ["src/deep/a/one.ts imports ../b/one.ts", "src/deep/b/two.ts imports ../a/two.ts"],
    ]);
    expect(loadCycles(files)).toEqual([]);
  });

  it("finds a folder that imports a file beside it only if that file imports the folder", () => {
    const layered = {
      "src/index.ts": 'export { x } from "./a/x.ts";',
      "src/a/x.ts": 'import { E } from "../errors.ts";',
    };
    expect(folderCycles(filesOf(layered))).toEqual([]);
    expect(folderCycles(filesOf({ ...layered, "src/errors.ts": 'import type { C } from "./a/codes.ts";' }))).toEqual([
      ["src/a/x.ts imports ../errors.ts", "src/errors.ts imports ./a/codes.ts"],
    ]);
  });

  it("finds files that load each other, but not those that share only types", () => {
    const ring = { "a.ts": 'import { b } from "./b.ts";', "b.ts": 'import { c } from "./c.ts";' };
    expect(loadCycles(filesOf({ ...ring, "c.ts": 'import { a } from "./a.ts";' }))).toHaveLength(1);
    expect(loadCycles(filesOf({ ...ring, "c.ts": 'import type { A } from "./a.ts";' }))).toEqual([]);
  });
});

describe("sources", () => {
  it("have at most 400 lines", () => {
    expect(offenders(({ path, text }) => text.split("\n").length > MAX_FILE && !tooLong.includes(path))).toEqual([]);
  });

  it("have at most 400 lines in the EVM's AssemblyScript too", () => {
    const folder = join(root, "packages/evm/assembly");
    const lengthOf = (name: string) => readFileSync(join(folder, name), "utf8").split("\n").length;
    expect(readdirSync(folder).filter((name) => lengthOf(name) > MAX_FILE)).toEqual([]);
  });

  it("throw typed errors only", () => {
    expect(offenders(({ text }) => /\bnew Error\(/.test(text))).toEqual([]);
  });

  it("call process.memoryUsage, which throws without /proc, only in one place", () => {
    expect(offenders(({ text }) => text.includes("memoryUsage"))).toEqual(["packages/base/src/memory.ts"]);
  });

  // V8 may abort the whole process if a worker thread is ended while it starts to evaluate such a module.
  it("have a top-level await only in main programs, which no worker thread loads", () => {
    const declarations = /^(export )?(async )?(function|class)\b.*?^}$/gms;
    const awaiting = offenders(
      ({ path, text }) =>
        path.endsWith(".ts") &&
        /\bawait\b/.test(text.replace(declarations, "")) &&
        awaitsOutsideFunctions(parseAst(text, { lang: "ts" })),
    );
    expect(awaiting.filter((path) => !path.endsWith("/main.ts")).sort()).toEqual([
      "packages/cli/src/daemon.ts",
      "packages/cli/src/dashboard/process.ts",
      "packages/cluster/src/reaper/reap.ts",
      "systems/kvstore/src/testing/member.ts",
    ]);
  });

  it("never take a pod's first container for its server, since that may be a sidecar", () => {
    const first = /ontainer(Statuse)?s(\?\.)?\[0\]|\[\w+\] = .*\.containers\b/;
    expect(offenders(({ home, text }) => home !== "packages/cluster" && first.test(text))).toEqual([
      "packages/kube/src/containers.ts",
    ]);
  });

  it("of commands print through @coracle/base/terminal, but for constants and a raw body", () => {
    const isCommand = (path: string) => /^(packages\/cli\/src|systems\/\w+\/src\/cli)\//.test(path);
    const direct = /process\.std(out|err)\.write\((?!([A-Z_]+|body)\))/;
    expect(offenders(({ path, text }) => isCommand(path) && direct.test(text))).toEqual([]);
  });

  it("have no TODO or similar marker", () => {
    expect(offenders(({ text }) => /\b(TODO|FIXME|XXX|HACK)\b|not implemented/i.test(text))).toEqual([]);
  });

  it("have an index.ts with a doc comment and no `export *` in every package", () => {
    const pages = sources.filter(({ path }) => /^packages\/[^/]+\/src\/index\.ts$/.test(path));
    expect(pages.filter(({ text }) => !text.startsWith("/**")).map(({ path }) => path)).toEqual([]);
    expect(pages.filter(({ text }) => /export \* from/.test(text)).map(({ path }) => path)).toEqual([]);
  });
});

describe("the checkout", () => {
  it("awaits or returns each property check, which would otherwise outlive its test", () => {
    const tests = globSync("{packages/*,systems/*,scripts}/test/**/*.ts", { cwd: root });
    const isFloating = (path: string) =>
      /[;{}]\n+ *(fc\.assert\(|assert\(\s*property\()/.test(readFileSync(join(root, path), "utf8"));
    expect(tests.length).toBeGreaterThan(0);
    expect(tests.filter(isFloating)).toEqual([]);
  });

  it("counts a process's open readers only in tests that have the process to themselves", () => {
    const counting = globSync("{packages,systems}/*/test/**/*.test.ts", { cwd: root }).filter((path) =>
      readFileSync(join(root, path), "utf8").includes("readerStats("),
    );
    expect(counting.length).toBeGreaterThan(0);
    expect(counting.filter((path) => !/\.(isolated|long)\.test\.ts$/.test(path))).toEqual([]);
  });

  it("builds every package that it has", () => {
    const { references } = JSON.parse(readFileSync(join(root, "tsconfig.json"), "utf8"));
    const built = references.map(({ path }: { path: string }) => path).sort();
    const present = ["packages", "systems"].flatMap((kind) =>
      readdirSync(join(root, kind))
        .map((name) => `${kind}/${name}`)
        .filter((path) => existsSync(join(root, path, "package.json"))),
    );
    expect(built).toEqual(present.sort());
  });
});
