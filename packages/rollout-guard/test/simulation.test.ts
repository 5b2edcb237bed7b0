/**
 * Two guards beside a model of Kubernetes, with good and bad templates, and members and nodes that fail. The first
 * guard is quick, and is replaced now and then. The second is also cut off from members, lags, and dies.
 * `GUARD_SEED=n` replays one run.
 */
import { Random } from "@coracle/sim";
import { seedCount } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { type Kind, SimCluster, TICK_MS } from "./sim/cluster.ts";
import { SimGuard } from "./sim/guard.ts";
import { Invariants } from "./sim/invariants.ts";

class Run {
  readonly cluster: SimCluster;
  readonly invariants: Invariants;
  readonly guards: SimGuard[];

  constructor(kind: Kind, seed: number, names = kind === "validators" ? ["a"] : ["a", "b"]) {
    this.cluster = new SimCluster(kind, new Random(seed));
    this.invariants = new Invariants(this.cluster);
    this.guards = names.map((name) => new SimGuard(name, this.cluster));
    while (this.cluster.nowMs < 5000) this.tick();
  }

  tick(): void {
    this.cluster.tick();
    this.invariants.tick();
    for (const guard of this.guards) guard.tick();
  }

  /** Rolls out a good template, and ends once all is well and nothing is held. */
  finish(check = () => {}): void {
    const { cluster } = this;
    cluster.upgrade("good-at-last");
    const isMended = () => cluster.pods.every((pod) => pod.isAvailable && pod.revision === cluster.wanted);
    for (const endMs = cluster.nowMs + 600_000; !isMended() || cluster.sets[0].partition > 0; check()) {
      if (cluster.nowMs > endMs) throw new Error("a good rollout did not finish");
      this.tick();
    }
  }

  suffer(): void {
    const { cluster, guards } = this;
    const { random } = cluster;
    const every = (seconds: number, strike: () => void) => {
      if (!random.chance(TICK_MS / 1000 / seconds)) return;
      strike();
      this.invariants.noteChange();
    };
    while (cluster.nowMs < 150_000) {
      every(40, () => this.#failMember());
      every(30, () => cluster.upgrade(`${random.pick(["good", "good", "crashes", "hangs"])}-${cluster.nowMs}`));
      if (guards.length > 0) every(30, () => this.#troubleGuard());
      if (guards.length > 1) every(50, () => this.#replaceGuard(random.int(2)));
      this.tick();
    }
    for (const guard of guards) guard.cutOffFrom = [];
    this.finish();
  }

  #failMember(): void {
    const { random, pods, nowMs, faultOf } = this.cluster;
    const [pod, kind] = [random.pick(pods), random.pick(["crash", "hang", "node", "sidecar"] as const)];
    // Some come back by themselves, and others only in a new pod.
    const lastsMs = kind === "node" || random.chance(0.5) ? random.int(90_000) : Number.POSITIVE_INFINITY;
    if (!faultOf(pod)) pod.fault = { kind, fromMs: nowMs, untilMs: nowMs + lastsMs };
  }

  #troubleGuard(): void {
    const { random, pods } = this.cluster;
    const share = random.pick([0, 0, 0.5, 1]);
    const guard = this.guards.at(-1) as SimGuard;
    guard.cutOffFrom = pods.filter(() => random.chance(share)).map(({ name }) => name);
    guard.lagTicks = random.pick([1, 8, 80]);
    guard.latencyTicks = random.pick([1, 2, 8]);
  }

  /** With the same name, only its container has restarted. */
  #replaceGuard(index: number): void {
    const { random, nowMs } = this.cluster;
    this.guards[index] = new SimGuard(random.pick([this.guards[index].name, `${index}-${nowMs}`]), this.cluster);
  }
}

/** They have found a dead guard's stale report, and trust in a pod that had never answered. */
const KEPT_SEEDS = [217, 242];

function failuresOf(count: number, simulate: (seed: number) => void): string[] {
  const seeds = process.env.GUARD_SEED ? [Number(process.env.GUARD_SEED)] : [...Array(count).keys(), ...KEPT_SEEDS];
  return seeds.flatMap((seed) => {
    try {
      simulate(seed);
      return [];
    } catch (error) {
      return `GUARD_SEED=${seed}: ${error}`;
    }
  });
}

describe.each(["1.34", "1.37", "validators"] as const)("%s", (kind) => {
  it("no healthy member goes while another is down, a bad template stops, and a good one mends all", () => {
    expect(failuresOf(seedCount(20), (seed) => new Run(kind, seed).suffer())).toEqual([]);
  });

  it.each(["mesh", "NetworkPolicy"])("a rollout ends although a %s keeps the guards out", (obstacle) => {
    const run = new Run(kind, 0);
    const { cluster } = run;
    for (const guard of run.guards) {
      if (obstacle === "mesh") guard.meshedRevision = "good-at-last";
      else guard.cutOffFrom = cluster.pods.map(({ name }) => name);
      guard.probes.clear();
    }
    expect(() => run.finish()).not.toThrow();
  });

  it("a member that is silent to a guard, unlike its peers, holds the rollout for good", () => {
    const run = new Run(kind, 0);
    const { cluster, guards } = run;
    guards[0].probes.clear();
    guards[0].cutOffFrom = [cluster.pods[0].name];
    while (cluster.nowMs < 100_000) run.tick();
    cluster.upgrade("good-too");
    while (cluster.nowMs < 120_000) run.tick();
    expect(cluster.pods.filter((pod) => !pod.isAvailable || pod.revision !== "good")).toEqual([]);
  });

  it("Kubernetes alone fails at that", () => {
    const expected = kind === "1.37" ? "the template that had failed" : "took healthy";
    expect(failuresOf(20, (seed) => new Run(kind, seed, []).suffer()).join()).toContain(expected);
  });
});

describe.each(["1.34", "1.37"] as const)("%s", (kind) => {
  it.each([0, 1, 2])("kubectl rollout status waits to the end, if %i guards have never reached a member", (blind) => {
    const failures = failuresOf(5, (seed) => {
      const run = new Run(kind, seed);
      const { cluster } = run;
      for (const guard of run.guards.slice(0, blind)) {
        guard.probes.clear();
        guard.cutOffFrom = cluster.pods.map(({ name }) => name);
      }
      run.finish(() => {
        if (cluster.sets[0].partition > 0 && cluster.pods.every(({ status }) => status.isReady))
          expect(cluster.pods.filter(({ revision }) => revision !== cluster.wanted)).toEqual([]);
      });
    });
    expect(failures).toEqual([]);
  });

  it("guards that disagree leave the StatefulSet held, and its spec unchanged", () => {
    const run = new Run(kind, 0);
    const [set] = run.cluster.sets;
    const { generation } = set.object.metadata;
    run.guards[1].cutOffFrom = set.pods.map(({ name }) => name);
    while (run.cluster.nowMs < 200_000) run.tick();
    expect([set.partition, set.object.metadata.generation]).toEqual([1_000_000, generation + 1]);
  });
});
