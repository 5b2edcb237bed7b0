import { execFileSync, spawnSync } from "node:child_process";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, request } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Duplex, pipeline, Transform } from "node:stream";
import { until } from "@coracle/testing";
import type { WirePeer } from "@coracle/wire";
import { afterEach, describe, expect, it } from "vitest";
import type { Raft, RaftOptions } from "../src/index.ts";
import { bytes, Group, idOf } from "./support/group.ts";

let group: Group | undefined;

/** With a `connect` of its own, a member starts no thread for busy signals, which takes longer than most tests here. */
const NO_BUSY_THREAD = { connect: async ({ host, port }: WirePeer) => connect({ host, port }) };

async function open(size: number, options: Partial<RaftOptions> = {}): Promise<Group> {
  group = await Group.open(size, { ...NO_BUSY_THREAD, ...options });
  return group;
}

async function openSteady(size: number): Promise<Group> {
  group = await Group.openSteady(size, NO_BUSY_THREAD);
  return group;
}

afterEach(async () => {
  await group?.close();
  group = undefined;
});

describe("a group of one", () => {
  it("elects itself, applies proposals, and recovers them after a crash", async () => {
    const one = await open(1);
    const { raft } = one.get(1);
    expect(await raft.propose(bytes("a"))).toBe(1);
    expect(await raft.propose(bytes("b"))).toBe(2);
    await raft.readBarrier();
    await one.crash(1);
    const again = await one.start(1);
    expect(await again.raft.propose(bytes("c"))).toBe(3);
    expect(again.machine.list).toEqual(["a", "b", "c"]);
  });

  it("reports each round of read barriers to the metrics", async () => {
    const waitsMs: number[] = [];
    const { raft } = (await open(1, { metrics: { readBarrier: (ms) => waitsMs.push(ms) } })).get(1);
    const startedAt = performance.now();
    await Promise.all([raft.readBarrier(), raft.readBarrier()]);
    expect(waitsMs).toHaveLength(1);
    expect(waitsMs[0]).toBeGreaterThan(0);
    expect(waitsMs[0]).toBeLessThanOrEqual(performance.now() - startedAt);
  });
});

describe("a group of three", () => {
  it("takes proposals at every member, in one order", async () => {
    const three = await open(3, { connect: undefined });
    await Promise.all(
      three.all.flatMap(({ raft, id }) => [raft.propose(bytes(`${id}-1`)), raft.propose(bytes(`${id}-2`))]),
    );
    await Promise.all(three.all.map(({ raft }) => raft.readBarrier()));
    const [first, ...others] = three.all.map(({ machine }) => machine.list);
    expect(first).toHaveLength(6);
    for (const other of others) expect(other).toEqual(first);
  });

  it("continues without its leader, transparently to proposers, and lets the old leader rejoin", async () => {
    const three = await open(3);
    const leader = await three.leader();
    const [one, two] = await three.followers();
    const writes = [one, two].map(async (number) => {
      for (let i = 0; i < 20; i++) await three.get(number as number).raft.propose(bytes(`${number}-${i}`));
    });
    await three.crash(leader);
    await Promise.all(writes);
    const back = await three.start(leader);
    await back.raft.readBarrier();
    expect(back.machine.list).toEqual(three.get(one as number).machine.list);
    expect(new Set(back.machine.list).size).toBe(40);
    expect(back.machine.list).toHaveLength(40);
  });

  it("hands leadership over when its leader stops", async () => {
    const three = await openSteady(3);
    const leader = await three.leader();
    const { raft } = three.get(leader);
    const { term } = raft.status();
    await three.leave(leader);
    // The others would elect one anyway. But only after a hand-over does the stopped member know its successor.
    expect(raft.status()).toMatchObject({ role: "follower", term: term + 1, leader: idOf(await three.leader()) });
  });
});

async function fill(three: Group, at: number, count: number, size = 10): Promise<void> {
  for (let i = 0; i < count; i += 50)
    await Promise.all(
      Array.from({ length: Math.min(50, count - i) }, (_, j) =>
        three.get(at).raft.propose(bytes(`${i + j}`.padEnd(size, "."))),
      ),
    );
}

/** Tries again while the leader does not consider the learner ready, because its connections may just be changing. */
async function promoted(raft: Raft, number: number): Promise<void> {
  for (let attempt = 0; attempt < 400; attempt++) {
    const refusal = await raft.changeMembers({ kind: "promote", id: idOf(number) }).catch((error: unknown) => error);
    if (refusal === undefined) return;
    expect(refusal).toMatchObject({ code: "unsafe" });
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
  expect.unreachable(`${number} was never promoted`);
}

const converged = (group: Group) =>
  until(() => {
    const [first, ...others] = group.all.map(({ machine }) => machine.list.join());
    return others.every((list) => list === first);
  }, "the same state everywhere");

describe("snapshots", () => {
  const limits = { snapshotEntries: 60, retainEntries: 5, segmentBytes: 4096 };

  it("bring a member up to date that was down for long, and are found again after a restart of all", async () => {
    const three = await open(3, { limits });
    const [away = 0, stays = 0] = await three.followers();
    await three.crash(away);
    const segments = (number: number) => readdir(join(three.dir, String(number), "log"));
    const [first] = await segments(stays);
    await fill(three, stays, 400, 100);
    const leader = await three.leader();
    await until(() => three.get(leader).raft.status().firstIndex > 300, "a compacted log");
    // Every member's first segment has this name. Files are removed after the entries in memory.
    await until(async () => !(await segments(leader)).includes(first), "the removal of the first segment");
    await three.start(away);
    await converged(three);
    expect(three.get(away).raft.status().snapshotIndex).toBeGreaterThan(300);
    for (const number of [1, 2, 3]) await three.crash(number);
    for (const number of [1, 2, 3]) await three.start(number);
    await three.get(away).raft.readBarrier();
    expect(three.get(away).machine.list).toHaveLength(400);
    expect(three.get(away).machine.members.map(({ id }) => id)).toEqual([1, 2, 3].map(idOf));
  });

  it("go to an empty member, although the tail of the log is long enough for all entries", async () => {
    const sent: string[] = [];
    const one = await open(1, { limits: { snapshotEntries: 20 }, metrics: { snapshotSent: (to) => sent.push(to) } });
    const { raft } = one.get(await one.leader());
    await fill(one, 1, 20, 100);
    await until(() => raft.status().firstIndex > 1, "a compacted log");
    await one.start(2);
    await raft.changeMembers({ kind: "add-learner", member: await one.describe(2) });
    await until(() => sent.includes(idOf(2)), "a snapshot for the new member");
    await converged(one);
    expect([raft.status().firstIndex, one.get(2).machine.list.length]).toEqual([2, 20]);
  });

  it("resume where a transfer broke off", async () => {
    const sent: number[] = [];
    const three = await open(3, {
      // Exactly one snapshot, after 240 to 400 entries. A second one could replace it before it is offered.
      limits: { ...limits, snapshotEntries: 400 },
      metrics: { snapshotSent: (_, sizeBytes) => sent.push(sizeBytes) },
    });
    const [away = 0] = await three.followers();
    await three.crash(away);
    const leader = await three.leader();
    await fill(three, leader, 400, 3000);
    const folder = (number: number) => join(three.dir, String(number), "snapshots");
    await until(() => three.get(leader).raft.status().firstIndex > 200, "the snapshot");
    const [name = ""] = (await readdir(folder(leader))).filter((file) => file.endsWith(".snapshot"));
    const whole = await readFile(join(folder(leader), name));
    const { snapshotIndex, term } = three.get(leader).raft.status();
    const part = `${snapshotIndex}-${term}-${whole.length}-${whole.subarray(-8).toString("hex")}.part`;
    await mkdir(folder(away), { recursive: true });
    await writeFile(join(folder(away), part), whole.subarray(0, whole.length - 1000));
    await three.start(away);
    await converged(three);
    expect(sent[0]).toBe(1000);
  });

  it("in transfer when all members crash are sent again, and nothing is lost", async () => {
    const gate = new Gate(50_000);
    const three = await open(3, {
      limits: { ...limits, snapshotEntries: 30 },
      connect: (peer) => gate.connect(peer),
    });
    const [away = 0] = await three.followers();
    await three.crash(away);
    const leader = await three.leader();
    await fill(three, leader, 80, 3000);
    await until(() => three.get(leader).raft.status().firstIndex > 20, "a compacted log");
    const files = () => readdir(join(three.dir, String(away), "snapshots"));
    gate.isNarrow = true;
    await three.start(away);
    await gate.isShut;
    await expect.poll(files).toEqual([expect.stringMatching(/\.part$/)]);
    await Promise.all([1, 2, 3].map((number) => three.crash(number)));
    gate.isNarrow = false;
    await Promise.all([1, 2, 3].map((number) => three.start(number)));
    await converged(three);
    expect(three.get(away).machine.list).toHaveLength(80);
  });
});

/** Connects members. While `isNarrow`, no new connection ever carries more than `maxBytes` in one direction. */
class Gate {
  isNarrow = false;
  readonly isShut: Promise<void>;
  readonly #maxBytes: number;
  #shut = () => {};

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.isShut = new Promise((resolve) => {
      this.#shut = resolve;
    });
  }

  async connect({ host, port }: WirePeer): Promise<Duplex> {
    const socket = connect({ host, port });
    if (!this.isNarrow) return socket;
    const [writable, readable] = [this.#neck(), this.#neck()];
    pipeline(writable, socket, readable, () => {});
    return Duplex.from({ writable, readable });
  }

  #neck(): Transform {
    let left = this.#maxBytes;
    return new Transform({
      transform: (chunk: Buffer, _, done) => {
        left -= chunk.length;
        // What is never done holds up everything after it.
        if (left > 0) done(null, chunk);
        else this.#shut();
      },
    });
  }
}

describe("membership", () => {
  it("grows by adding and promoting learners through a follower, and shrinks by removing members", async () => {
    const three = await open(3);
    const [asked = 0] = await three.followers();
    await fill(three, asked, 30);
    for (const number of [4, 5]) {
      await three.start(number);
      const { raft } = three.get(asked);
      await raft.changeMembers({ kind: "add-learner", member: await three.describe(number) });
      await until(() => three.get(number).machine.list.length === 30, "a learner that caught up");
      expect(three.get(number).raft.status().role).toBe("learner");
      await promoted(raft, number);
    }
    await until(() => three.get(5).raft.status().role === "follower", "a voter");
    const leader = await three.leader();
    const others = [1, 2, 3].filter((number) => number !== leader);
    for (const number of others) await three.get(leader).raft.changeMembers({ kind: "remove", id: idOf(number) });
    for (const number of others) {
      await until(() => three.get(number).raft.status().role === "removed", "the removed one knows");
      await expect(three.get(number).raft.propose(bytes("x"))).rejects.toMatchObject({ code: "removed" });
    }
    expect(await three.get(4).raft.propose(bytes("after"))).toBe(31);
  });

  it("refuses a change that would lose the quorum, and reports that at the member that was asked", async () => {
    const three = await open(3);
    const [gone = 0, asked = 0] = await three.followers();
    await three.crash(gone);
    const leader = await three.leader();
    await until(
      () =>
        three
          .get(leader)
          .raft.status()
          .progress.some(({ isActive }) => !isActive),
      "the loss noticed",
    );
    const wish = three.get(asked).raft.changeMembers({ kind: "remove", id: idOf(asked) });
    await expect(wish).rejects.toMatchObject({ code: "unsafe", message: expect.stringContaining(`pod-${gone}`) });
    await three.get(asked).raft.changeMembers({ kind: "remove", id: idOf(gone) });
    expect(await three.get(asked).raft.propose(bytes("x"))).toBe(1);
  });

  it("accepts a change that is requested before the new leader has committed an entry", async () => {
    const three = await openSteady(3);
    const [next = 0] = await three.followers();
    // A change of the voters would be refused as unsafe until the new leader has heard from enough of them.
    const member = await three.describe(4);
    const { raft } = three.get(next);
    const changed = new Promise((resolve) => {
      const stop = raft.subscribe(({ role }) => {
        if (role !== "leader") return;
        stop();
        resolve(raft.changeMembers({ kind: "add-learner", member }));
      });
    });
    await Promise.all([raft.transferLeadership(idOf(next)), changed]);
    expect(raft.status().members.map(({ id }) => id)).toContain(member.id);
  });

  it("follows a member to another address", async () => {
    const three = await open(3);
    const [moved = 0, asked = 0] = await three.followers();
    await three.leave(moved);
    const { id, name, address } = await three.move(moved);
    await three.get(asked).raft.changeMembers({ kind: "update", id, name, address });
    await three.start(moved);
    await three.get(asked).raft.propose(bytes("x"));
    await until(() => three.get(moved).machine.list.length === 1, "the log at the new address");
  });
});

describe("leadership", () => {
  it("is transferred to the named member, on a request at any member", async () => {
    const three = await openSteady(3);
    const [asked = 0, transferee = 0] = await three.followers();
    await three.get(asked).raft.transferLeadership(idOf(transferee));
    expect(await three.leader()).toBe(transferee);
    await expect(three.get(asked).raft.transferLeadership("ffffffffffffffff")).rejects.toMatchObject({
      code: "invalid",
    });
  });

  it("without a majority, proposals fail with `indeterminate`, and then with `no-leader`", async () => {
    const three = await open(3, { timing: { tickMs: 10, heartbeatMs: 20, electionMs: 100, requestMs: 500 } });
    const leader = await three.leader();
    // Their connections end at once. The rest of a crash may take longer than the leader stays without them.
    const crashes = (await three.followers()).map((number) => three.crash(number));
    await expect(three.get(leader).raft.propose(bytes("x"))).rejects.toMatchObject({ code: "indeterminate" });
    await Promise.all(crashes);
    await until(() => three.get(leader).raft.status().role !== "leader", "check-quorum");
    const calls = [three.get(leader).raft.propose(bytes("y")), three.get(leader).raft.readBarrier()];
    await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject({ code: "no-leader" })));
  });

  it("a proposal or read that waits for a leader rejects when its signal aborts", async () => {
    const three = await open(3);
    for (const number of [1, 2]) await three.crash(number);
    const { raft } = three.get(3);
    await until(() => raft.status().leader === undefined, "no leader");
    for (const call of [
      (signal: AbortSignal) => raft.propose(bytes("x"), signal),
      (signal: AbortSignal) => raft.readBarrier(signal),
    ]) {
      const abort = new AbortController();
      const waiting = expect(call(abort.signal)).rejects.toMatchObject({ code: "no-leader" });
      abort.abort();
      await waiting;
    }
  });

  it("notifies subscribers of every change, beginning with the current state", async () => {
    const three = await open(3);
    const leader = await three.leader();
    const seen: (string | undefined)[] = [];
    const [watched = 0] = await three.followers();
    const stop = three.get(watched).raft.subscribe((status) => seen.push(status.leader));
    expect(seen).toEqual([idOf(leader)]);
    await three.crash(leader);
    await until(() => seen.some((each) => each !== undefined && each !== idOf(leader)), "another leader");
    stop();
  });
});

describe("connections", () => {
  it("can share an HTTP listener through an Upgrade, and carry the application's own requests", async () => {
    const accept = new Map<number, (socket: Duplex, head: Buffer) => void>();
    const servers = [1, 2, 3].map((number) => {
      const server = createServer((_, response) => response.end("hello"));
      server.on("upgrade", (_, socket, head) => {
        socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: raft\r\n\r\n");
        accept.get(number)?.(socket, head);
      });
      return server;
    });
    const connect = ({ host, port }: { host: string; port: number }, signal: AbortSignal) =>
      new Promise<Duplex>((resolve, reject) => {
        const upgrade = request({ host, port, signal, headers: { connection: "Upgrade", upgrade: "raft" } });
        upgrade.on("upgrade", (_, socket, head) => {
          socket.unshift(head);
          resolve(socket);
        });
        upgrade.on("error", reject).end();
      });
    const onRequest = async (from: string, method: string, payload: Uint8Array) =>
      Buffer.from(`${from} ${method} ${payload}`);
    const three = await open(3, { listen: undefined, connect, onRequest });
    for (const [i, server] of servers.entries()) {
      accept.set(i + 1, (socket, head) => three.get(i + 1).raft.accept(socket, head));
      const [, port] = (await three.describe(i + 1)).address.split(":");
      await new Promise<void>((resolve) => server.listen(Number(port), "127.0.0.1", resolve));
    }
    try {
      expect(await three.get(1).raft.propose(bytes("x"))).toBe(1);
      const answer = await three.get(1).raft.request(idOf(2), "wish", bytes("more"));
      expect(Buffer.from(answer).toString()).toBe(`${idOf(1)} wish more`);
    } finally {
      await three.close();
      for (const server of servers) server.close();
    }
  });

  it("of another cluster are refused", async () => {
    const three = await open(3);
    const [other = 0, asked = 0] = await three.followers();
    await three.crash(other);
    await rm(join(three.dir, String(other)), { recursive: true });
    await three.start(other, { clusterId: "red" });
    await fill(three, asked, 20);
    expect(three.get(other).raft.status()).toMatchObject({ leader: undefined, lastIndex: 1 });
  });
});

describe("a full disk", () => {
  it("moves leadership away, loses nothing, and its member continues once there is room", {
    timeout: 60_000,
  }, async (context) => {
    const disk = await mkdtemp(join(tmpdir(), "raft-full-"));
    const { status, stderr } = spawnSync("mount", ["-t", "tmpfs", "-o", "size=2m", "tmpfs", disk]);
    if (status !== 0) {
      console.warn(`SKIPPED: tests of a full disk need to mount a tmpfs: ${stderr}`);
      await rm(disk, { recursive: true });
      return context.skip();
    }
    try {
      const three = await open(3);
      const [full = 0] = await three.followers();
      await three.leave(full);
      await rm(disk, { recursive: true, force: true }).catch(() => {});
      execFileSync("cp", ["-r", `${join(three.dir, String(full))}/.`, disk]);
      await three.start(full, { dir: disk });
      await three
        .get(full)
        .raft.transferLeadership(idOf(full))
        .catch(() => {});
      spawnSync("dd", ["if=/dev/zero", `of=${join(disk, "filler")}`, "bs=4k"]);
      // These wait until there is room, or for their timeout.
      const filled = fill(three, full, 60, 2000).catch((error: unknown) =>
        expect(error).toMatchObject({ code: expect.stringMatching(/disk-full|indeterminate/) }),
      );
      await until(() => three.get(full).raft.refusal()?.code === "disk-full", "the full disk noticed");
      await until(() => three.get(full).raft.status().role !== "leader", "the handover", 5000);
      const [other = 0] = [1, 2, 3].filter((number) => number !== full);
      await three.get(other).raft.propose(bytes("still"));
      expect(three.get(full).raft.status().role).not.toBe("leader");
      await rm(join(disk, "filler"));
      await until(() => three.get(full).raft.refusal() === undefined, "room again");
      await filled;
      await three.get(full).raft.propose(bytes("again"));
      await converged(three);
    } finally {
      await group?.close();
      group = undefined;
      execFileSync("umount", ["-l", disk]);
      await rm(disk, { recursive: true, force: true });
    }
  });
});
