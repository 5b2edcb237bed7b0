/** The digest by which members are compared, and what a failure in the middle of a command leaves. */
import { expect, it, onTestFinished, vi } from "vitest";
import { rangeRequest } from "../../src/proto/kv.ts";
import { Refused } from "../../src/refused.ts";
import { type CommandName, encodeCommand } from "../../src/store/commands.ts";
import { Leases } from "../../src/store/leases.ts";
import { createStore } from "../../src/store/store.ts";
import type { Store } from "../../src/store/types.ts";

type Command = readonly [CommandName, object];

const apply = async (store: Store, [name, request]: Command) =>
  store.apply([{ index: store.applied() + 1, term: 1, command: encodeCommand(name, request) }]);

const puts = (count: number, value: string): Command => [
  "txn",
  { success: Array.from({ length: count }, (_, i) => ({ requestPut: { key: `k${i}`, value: Buffer.from(value) } })) },
];

async function filled({ ttl = 60, password = "a", permitted = "a", earlier = "a", last = "a" } = {}): Promise<Store> {
  const store = createStore();
  for (const command of [
    ["leaseGrant", { id: 9n, ttl }],
    ["leaseGrant", { id: 3n, ttl: 5 }],
    ["leaseRenew", { leases: [{ id: 3n }] }],
    ["userAdd", { name: "ann", password: Buffer.from(password) }],
    ["roleAdd", { name: "reader" }],
    ["roleGrantPermission", { name: "reader", perm: { key: permitted } }],
    puts(3000, "first"),
    puts(2500, "second"),
    ["deleteRange", { key: "k1", rangeEnd: "k11" }],
    ["put", { key: "z", value: Buffer.from(earlier) }],
    ["put", { key: "z", value: Buffer.from(last), lease: 9n }],
    ["compact", { revision: 4 }],
  ] as const)
    await apply(store, command);
  return store;
}

function digestsOf(store: Store, cursor?: string): string[] {
  const { digest, next } = store.digest(cursor);
  return [digest.slice(0, 16), ...(next === undefined ? [] : digestsOf(store, next))];
}

it("the digest is the same before and after memory is freed, after a snapshot, and in every version", async () => {
  const store = await filled();
  expect(store.isReclaiming).toBe(true);
  const digests = digestsOf(store);
  const copy = createStore();
  await copy.restore(store.applied(), store.snapshot().chunks);
  await store.waitForReclaim();
  expect([digestsOf(store), digestsOf(copy)]).toEqual([digests, digests]);
  expect(digests).toMatchInlineSnapshot(`
    [
      "5ba30c53e9f803c7",
      "170178a91b776ca7",
    ]
  `);
});

it.each([{ ttl: 61 }, { password: "b" }, { permitted: "b" }, { earlier: "b" }, { last: "b" }])(
  "the digest differs with %o",
  async (change) => {
    expect(digestsOf(await filled(change))).not.toEqual(digestsOf(await filled()));
  },
);

it("a walk ends although clients write more than it reads", async () => {
  const store = await filled();
  const { next } = store.digest(undefined);
  await apply(store, puts(5000, "later"));
  expect(digestsOf(store, next)).toHaveLength(1);
});

it.each([new RangeError("out of memory"), new Refused("no-space")])(
  "%o in the middle of a transaction is no reply, and shows no change",
  async (failure) => {
    const store = createStore();
    const move = vi
      .spyOn(Leases.prototype, "move")
      .mockReturnValueOnce()
      .mockImplementationOnce(() => {
        throw failure;
      });
    onTestFinished(() => move.mockRestore());
    await expect(apply(store, puts(3, "half"))).rejects.toThrow();
    const { kvs } = await store.range({ ...rangeRequest.decode(Buffer.alloc(0)), key: "k", rangeEnd: "l" });
    expect([kvs, store.revision, store.applied()]).toEqual([[], 1, 0]);
  },
);
