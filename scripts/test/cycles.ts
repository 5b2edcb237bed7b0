/** Finds cycles of imports among the project's sources. Each is reported as the imports that form it. */
import { posix } from "node:path";
import { importsOf, type SourceFile } from "@coracle/testing";

/** For each node, the nodes that it imports, each with one import as an example. */
type Graph = Map<string, Map<string, string>>;

/**
 * Cycles that pass through a folder, imports of types included. The entries of a folder are compared with each other:
 * its files, and each subfolder as a whole. So `index.ts` may import a subfolder that imports `errors.ts` beside it.
 */
export function folderCycles(files: readonly SourceFile[]): string[][] {
  const graph = graphOf(files, (from, to) => {
    const [a, b] = [from.split("/"), to.split("/")];
    const depth = a.findIndex((name, i) => name !== b[i]) + 1;
    const entry = (path: string[]) => path.slice(0, depth).join("/") + (depth < path.length ? "/" : "");
    return [entry(a), entry(b)];
  });
  return cyclesOf(graph, (node) => node.endsWith("/"));
}

/** Cycles of files that Node.js follows when it loads them. In these, a constant may be read before it is set. */
export function loadCycles(files: readonly SourceFile[]): string[][] {
  const notLoaded = /^(import|export) type [^;]*;|\bimport\(/gm;
  const loaded = files.map((file) => ({ ...file, text: file.text.replace(notLoaded, "") }));
  return cyclesOf(graphOf(loaded, (from, to) => [from, to]));
}

function graphOf(files: readonly SourceFile[], edgeOf: (from: string, to: string) => [string, string]): Graph {
  const graph: Graph = new Map();
  for (const file of files)
    for (const name of importsOf(file).filter((each) => each.startsWith("."))) {
      const target = posix.join(posix.dirname(file.path), name);
      if (target === file.path) continue;
      const [from, to] = edgeOf(file.path, target);
      graph.set(from, (graph.get(from) ?? new Map()).set(to, `${file.path} imports ${name}`));
    }
  return graph;
}

/** The shortest cycle through each wanted node. A cycle is listed once. */
function cyclesOf(graph: Graph, isWanted: (node: string) => boolean = () => true): string[][] {
  const cycles = [...graph.keys()].filter(isWanted).map((node) => shortestCycle(graph, node));
  return [
    ...new Map(cycles.filter(({ length }) => length > 0).map((each) => [String(each.toSorted()), each])).values(),
  ];
}

/** Searches breadth first. Empty if no path leads back to `start`. */
function shortestCycle(graph: Graph, start: string): string[] {
  const paths = new Map<string, string[]>([[start, []]]);
  for (const [node, path] of paths)
    for (const [next, example] of graph.get(node) ?? []) {
      if (next === start) return [...path, example];
      if (!paths.has(next)) paths.set(next, [...path, example]);
    }
  return [];
}
