/** Requests that a client repeats because their answer never came. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { silentLogger } from "@coracle/pod";
import { describe, expect, it } from "vitest";
import { runToEnd } from "../../src/time-slices.ts";
import { openIdempotencyStore } from "../../src/web/idempotency.ts";
import { newTempDir } from "../support/temp-dir.ts";
import { elsewhere, openNode, strangersAddress, type TestNode } from "../wallet/support/wallets.ts";
import { fakeBackend } from "./support/fake-backend.ts";
import { startWeb, type TestServer, walletKey } from "./support/server.ts";

const path = "/api/wallet/wallets/rich/payments";
const payment = { to_address: strangersAddress, amount: 1e8 };
const once = (key: string) => ({ "X-API-Key": walletKey, "Idempotency-Key": key });

async function richNode(): Promise<TestNode> {
  const node = await openNode();
  const wallet = await node.wallets.create("rich");
  for (let count = 0; count < 3; count++) node.chain.mine(node.scriptOf(await wallet.newAddress()));
  node.deepen(100);
  return node;
}

const serve = async ({ wallets, clock }: TestNode, file: string): Promise<TestServer> => {
  const now = () => clock.now;
  const idempotency = await openIdempotencyStore(file, { wallets, now, logger: silentLogger });
  return startWeb({ backend: { ...fakeBackend(), wallets }, now, idempotency });
};

describe("a payment with an Idempotency-Key", { timeout: 60_000 }, () => {
  it("is paid once, also after a restart, and one without a key each time", async () => {
    const file = join(await newTempDir(), "keys.json");
    const node = await richNode();
    const web = await serve(node, file);
    const first = await web.post(path, payment, once("order 1"));
    expect(first.status).toBe(201);
    expect(await web.post(path, { amount: 1e8, to_address: strangersAddress }, once('"order 1"'))).toMatchObject({
      status: 201,
      body: { data: first.body.data },
    });

    const restarted = await node.reopen();
    const again = await serve(restarted, file);
    expect((await again.post(path, payment, once("order 1"))).body.data).toEqual(first.body.data);
    expect(node.pool.held.size).toBe(1);
    expect((await again.post(path, payment, once("order 2"))).status).toBe(201);
    for (const size of [3, 4]) {
      expect((await again.post(path, payment, { "X-API-Key": walletKey })).status).toBe(201);
      expect(node.pool.held.size).toBe(size);
    }
  });

  it("is not paid again if a bit of its stored key has flipped", async () => {
    const file = join(await newTempDir(), "keys.json");
    const node = await richNode();
    await (await serve(node, file)).post(path, payment, once("order 1"));
    await writeFile(file, (await readFile(file, "utf8")).replace("order 1", "order 3"));
    expect((await (await serve(node, file)).post(path, payment, once("order 1"))).status).toBe(503);
    expect(node.pool.held.size).toBe(1);
  });

  it("is refused if a different request used the key, until the key expires after a day", async () => {
    const node = await richNode();
    const web = await serve(node, join(await newTempDir(), "keys.json"));
    expect((await web.post(path, payment, once("k"))).status).toBe(201);
    const other = { ...payment, amount: 2e8 };
    expect(await web.post(path, other, once("k"))).toMatchObject({
      status: 422,
      body: { error: expect.stringContaining("another request") },
    });
    expect(node.pool.held.size).toBe(1);
    node.clock.now += 24 * 3_600_000;
    expect((await web.post(path, other, once("k"))).status).toBe(201);
    for (const wrong of ["x".repeat(256), '""']) expect((await web.post(path, payment, once(wrong))).status).toBe(400);
  });

  it("is paid once if it is sent three times concurrently", async () => {
    const node = await richNode();
    const web = await serve(node, join(await newTempDir(), "keys.json"));
    const answers = await Promise.all([1, 2, 3].map(() => web.post(path, payment, once("k"))));
    expect(answers.map(({ status }) => status).filter((status) => status === 201).length).toBeGreaterThan(0);
    expect(answers.every(({ status }) => status === 201 || status === 409)).toBe(true);
    expect(node.pool.held.size).toBe(1);
  });

  it("is retried if the first attempt was never sent, also after a restart", async () => {
    const file = join(await newTempDir(), "keys.json");
    const node = await richNode();
    const web = await serve(node, file);
    node.pool.refuse = "mempool full";
    expect((await web.post(path, payment, once("k"))).status).toBe(422);
    // The answer is on disk, as after a crash before the wallet saved the payment.
    expect(await readFile(file, "utf8")).toContain('"key":"k"');
    const restarted = await node.reopen();
    const again = await serve(restarted, file);
    node.pool.refuse = undefined;
    expect((await again.post(path, payment, once("k"))).status).toBe(201);
    expect(node.pool.held.size).toBe(1);
  });

  it("is refused if its key is reused for another wallet or route", async () => {
    const node = await richNode();
    const other = await node.wallets.create("other");
    node.chain.mine(node.scriptOf(await other.newAddress()));
    node.deepen(100);
    const web = await serve(node, join(await newTempDir(), "keys.json"));
    const first = await web.post(path, payment, once("k"));
    expect((await web.post("/api/wallet/wallets/other/payments", payment, once("k"))).status).toBe(422);
    expect((await web.post("/api/wallet/wallets", { name: "third" }, once("k"))).status).toBe(422);
    expect((await web.post(path, payment, once("k"))).body.data).toEqual(first.body.data);
    expect(node.pool.held.size).toBe(1);
  });

  it("is not paid again after a fee bump replaced it", async () => {
    const file = join(await newTempDir(), "keys.json");
    const node = await richNode();
    const web = await serve(node, file);
    const first = await web.post(path, payment, once("k"));
    expect((await web.post(`${path}/${first.body.data.txid}/bump`, {}, { "X-API-Key": walletKey })).status).toBe(200);
    node.chain.mine(elsewhere, [...node.pool.held.values()], node.pool);
    expect((await web.post(path, payment, once("k"))).body.data).toEqual(first.body.data);
    const again = await serve(await node.reopen(), file);
    expect((await again.post(path, payment, once("k"))).body.data).toEqual(first.body.data);
    expect(node.pool.held.size).toBe(0);
  });

  it("is not broadcast if its response can't be stored", async () => {
    const node = await richNode();
    const folder = await newTempDir();
    await writeFile(join(folder, "file"), "");
    const web = await serve(node, join(folder, "file", "keys.json"));
    expect((await web.post(path, payment, once("k"))).status).toBe(500);
    expect(node.pool.held.size).toBe(0);
    expect(runToEnd(node.wallets.get("rich")!.history())).toHaveLength(3);
  });

  it("enters the wallet only after the callback that stores its response", async () => {
    const node = await richNode();
    const wallet = node.wallets.get("rich")!;
    const seen: number[] = [];
    const onSigned = async () => {
      seen.push(wallet.unconfirmed().length);
    };
    await wallet.send([{ address: strangersAddress, amount: 1e8 }], { onSigned });
    expect([...seen, wallet.unconfirmed().length]).toEqual([0, 1]);
  });

  it("has its fee bumped only once by a repeated request", async () => {
    const node = await richNode();
    const web = await serve(node, join(await newTempDir(), "keys.json"));
    const { txid } = (await web.post(path, payment, once("a"))).body.data;
    const bump = `${path}/${txid}/bump`;
    const first = await web.post(bump, {}, once("b"));
    expect(first).toMatchObject({ status: 200, body: { data: { old_fee: expect.any(Number) } } });
    expect((await web.post(bump, {}, once("b"))).body.data).toEqual(first.body.data);
    expect((await web.post(bump, {}, { "X-API-Key": walletKey })).status).toBe(409);
  });
});

describe("a wallet created with an Idempotency-Key", { timeout: 60_000 }, () => {
  it("is created only once, and can be looked up by that key", async () => {
    const file = join(await newTempDir(), "keys.json");
    const node = await openNode();
    const web = await serve(node, file);
    const body = { name: "savings", passphrase: "open sesame" };
    const first = await web.post("/api/wallet/wallets", body, once("mine"));
    expect(first.body.data.mnemonic.split(" ")).toHaveLength(12);
    expect((await web.post("/api/wallet/wallets", body, once("mine"))).body.data).toEqual(first.body.data);
    expect((await web.post("/api/wallet/wallets", { ...body, passphrase: "no" }, once("mine"))).status).toBe(403);
    expect((await web.post("/api/wallet/wallets", body, once("theirs"))).status).toBe(409);
    await node.wallets.get("savings")?.unlock("open sesame", 60);
    expect(await web.post("/api/wallet/wallets", { name: "savings" }, once("mine"))).toMatchObject({ status: 403 });

    const find = (key: string) => web.get(`/api/wallet/new-wallets/${key}`, { "X-API-Key": walletKey });
    expect((await find("mine")).body.data).toMatchObject({ name: "savings" });
    expect((await find("theirs")).status).toBe(404);
    expect(await readFile(file, "utf8")).not.toMatch(/sesame|mnemonic/);
  });
});
