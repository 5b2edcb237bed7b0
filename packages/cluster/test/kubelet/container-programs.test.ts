import { expect, it } from "vitest";
import { programsAmong } from "../../src/kubelet/process/container-programs.ts";

/** Each process as `NAME:PARENT`. The first has pid 1, and so on. */
const programsIn = (tree: string): string[] =>
  programsAmong(
    tree.split(" ").map((word, index) => {
      const [name = "", parent] = word.split(":");
      const file = name.endsWith(".sh") ? "dash" : name;
      return { pid: index + 1, parent: Number(parent), name, file, isNodeJs: name === "node" };
    }),
    1,
  ).map(({ name }) => name);

it.each([
  ["unshare:0 sh:1 etcd:2", ["etcd"]],
  ["sh:0 postgres:1 postgres:2 postgres:2", ["postgres"]],
  ["sh:0 start.sh:1 node:2 tee:2", ["node"]],
  ["sh:0 tini:1 node:2 esbuild:3", ["node"]],
  ["sh:0 sh:1 redis-server:2 node:2", ["redis-server", "node"]],
  ["sh:0 sleep:1", []],
])("the process tree %s has the main programs %j", (tree, expected) => expect(programsIn(tree)).toEqual(expected));
