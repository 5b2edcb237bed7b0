import { describe, expect, it } from "vitest";
import { scaleWarning } from "../src/scale-warning.ts";
import { spreadWarnings } from "../src/spread/risks.ts";

describe("status", () => {
  /** The node `a1` is in zone `a`, and `1` in none. */
  const locations = (text: string) => text.split(" ").map((node) => ({ node, zone: /^[a-z]/.exec(node)?.[0] }));
  const warnings = (members: string, nodes: string | undefined, needed = 2) =>
    spreadWarnings({
      groups: [{ title: "shard 1", needed, members: locations(members).map((at, n) => ({ ...at, pod: `p${n}` })) }],
      nodes: nodes === undefined ? undefined : locations(nodes),
      kubectl: "kubectl",
      replaceDisk: (pod) => `replace ${pod}`,
    }).flatMap((text) => text.split(/\n */));

  it.each([
    ["a1 b1 c1", "a1 b1 c1", 2],
    ["a1 a2 a3", "a1 a2 a3", 2],
    ["1 1 1", "1", 2],
    ["1 1 2", "1 2 3", 1],
  ])("does not warn of members on %s, among %s, if a write needs %i", (members, nodes, needed) => {
    expect(warnings(members, nodes, needed)).toEqual([]);
  });

  it.each(["1 2 3", undefined])("says how to move a member to a node without one, among %s", (nodes) => {
    expect(warnings("1 1 2", nodes)).toEqual([
      "Losing node 1 would stop the writes of shard 1: it has p0, p1. Move one to another node, with a new disk:",
      "kubectl cordon 1 2",
      "replace p1",
      "kubectl uncordon 1 2",
    ]);
  });

  it("prefers a move to another zone", () => {
    expect(warnings("a1 a1 a2", "a1 a2 b1 c1")).toEqual([
      expect.stringContaining("Losing zone a would stop shard 1"),
      "kubectl cordon -l 'topology.kubernetes.io/zone in (a)'",
      "replace p2",
      "kubectl uncordon -l 'topology.kubernetes.io/zone in (a)'",
    ]);
  });

  it("advises no move that can't help", () => {
    expect(warnings("a1 a2 b1", "a1 a2 b1 b2")).toEqual([expect.stringContaining("takes 3 zones, and there are 2.")]);
    expect(warnings("1 2", "1 2 3")).toEqual([expect.stringContaining("no member to spare")]);
  });
});

describe("scale", () => {
  const chart = { "app.kubernetes.io/managed-by": "Helm" };
  const release = { "meta.helm.sh/release-name": "shop" };

  it.each([
    [/Helm release shop,.*sharding.shards=2/s, { labels: chart, annotations: release }],
    [/Flux.*values/s, { labels: { ...chart, "helm.toolkit.fluxcd.io/name": "app" }, annotations: release }],
    [/Flux.*SHARDS to 2 in Git/s, { labels: { "kustomize.toolkit.fluxcd.io/name": "app" } }],
    [/Argo CD/, { annotations: { "argocd.argoproj.io/tracking-id": "app:apps/StatefulSet:a/b" } }],
    [/Argo CD/, { labels: chart, managedFields: [{ manager: "argocd-controller" }] }],
    [/rendered Helm chart/, { labels: chart }],
  ])("names who would undo it: %s", (expected, metadata) => {
    expect(scaleWarning(metadata, { shards: 2 })).toMatch(expected);
  });

  it("does not warn after coracle up", () => {
    expect(
      scaleWarning({ managedFields: [{ manager: "coracle", operation: "Apply" }] }, { shards: 2 }),
    ).toBeUndefined();
  });
});
