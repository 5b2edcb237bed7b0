import { setImmediate } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { FaultRun, type FaultRunOptions } from "../src/fault-run.ts";
import type { Load } from "../src/load.ts";
import type { Members } from "../src/members.ts";
import { HistoryRecorder } from "../src/recorder.ts";
import type { Term, TermTracker } from "../src/terms.ts";

interface System {
  write(): void;
  elect(): void;
  letLeaseExpire(): void;
}

interface Behaviour {
  readonly underFault?: (system: System) => void;
  /** Runs once, when the drill asks whether the system has settled after the fault. */
  readonly afterFault?: (system: System) => void;
  readonly timeoutMs?: number;
  readonly startLoad?: (system: System) => Load;
}

/** Runs one fault that need not end the leader's term, on a system of one ready pod. */
async function reportsOf({ underFault, afterFault, startLoad, timeoutMs = 30_000 }: Behaviour) {
  const recorder = new HistoryRecorder<unknown, unknown>();
  const pod = { metadata: { name: "kv-0" }, status: { conditions: [{ type: "Ready", status: "True" }] } };
  const members = { pods: () => [pod], pod: () => pod, members: () => [{ name: "kv-0" }] };
  let term: Term | undefined;
  let isRenewed = true;
  const terms = {
    isRenewedSince: () => isRenewed,
    leader: () => "kv-0",
    pendingReason: () => undefined,
    newest: () => 0,
    after: (transitions: number) => (transitions === 0 ? term : undefined),
  };
  const system = {
    write: () =>
      recorder.record({ client: "c", key: "k", input: 1, calledAt: recorder.now() }, true, { kind: "done", output: 1 }),
    elect: () => {
      term = { holder: "kv-0", transitions: 1, atMs: recorder.now() };
      isRenewed = true;
    },
    letLeaseExpire: () => {
      isRenewed = false;
    },
  };
  const plugin = {
    heavy: () => ({ requests: [{ name: "only", send: async () => underFault?.(system) }], cleanUp: async () => {} }),
    unsettled: async () => afterFault?.(system),
  };
  const context = { kube: { list: async () => ({ items: [] }) } };
  const options = { plugin, context, faults: ["heavy"], seed: 1, timeoutMs, report: () => {} };
  const run = new FaultRun(
    options as unknown as FaultRunOptions,
    recorder,
    members as unknown as Members,
    terms as unknown as TermTracker,
  );
  await run.injectAll(startLoad?.(system));
  return run.reports;
}

describe.concurrent("a fault's report", () => {
  it("waits for a write that is acknowledged only after the system has settled", async () => {
    const [report] = await reportsOf({ afterFault: ({ write }) => void setImmediate().then(write) });
    expect(report?.firstWriteMs).toBeGreaterThan(0);
  });

  it("waits for a write in a term that begins after the fault", async () => {
    const afterFault = ({ write, elect }: System) => {
      write();
      elect();
      void setImmediate().then(write);
    };
    const [report] = await reportsOf({ afterFault });
    expect(report?.firstWriteMs).toBeGreaterThan(report?.electedMs as number);
  });

  it("includes the election that follows if the leader served without its Lease", async () => {
    const afterFault = ({ write, elect }: System) => {
      write();
      void setImmediate().then(elect).then(write);
    };
    const [report] = await reportsOf({ underFault: (system) => system.letLeaseExpire(), afterFault });
    expect(report?.newLeader).toBe("kv-0");
  });

  it("begins after the first write of slow clients, whose start is no downtime", async () => {
    const startLoad = ({ write }: System) => {
      setTimeout(write, 1300);
      return {} as Load;
    };
    const [report] = await reportsOf({ startLoad, afterFault: ({ write }) => write() });
    expect(report?.atMs).toBeGreaterThan(1200);
  });

  it("is not produced if writes never resume after the fault", async () => {
    await expect(reportsOf({ underFault: ({ write }) => write(), timeoutMs: 100 })).rejects.toThrow(
      "in vain for a write to be acknowledged",
    );
  });
});
