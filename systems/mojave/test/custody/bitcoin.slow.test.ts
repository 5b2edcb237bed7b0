/** A rollup's coins go from the sequencers' key through two vaults. A real Bitcoin node checks every script. */
import { EventEmitter, once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { ChainNode, randomAccounts, toHex } from "@coracle/evm";
import { afterAll, expect, it } from "vitest";
import { readBitcoin } from "../../src/audit/bitcoin.ts";
import { readTransaction } from "../../src/bitcoin/block.ts";
import { confirmed } from "../../src/bitcoin/follow.ts";
import { bitcoinKey, taprootOf } from "../../src/bitcoin/keys.ts";
import { rollupOf } from "../../src/bridge/ledger/rollup.ts";
import { bridgeStatus } from "../../src/bridge/status/status.ts";
import { findTransfers } from "../../src/bridge/status/transfers.ts";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals/withdrawals.ts";
import { Cosigner } from "../../src/custody/cosigner.ts";
import { parseRequest, type RemoteSigner } from "../../src/custody/protocol.ts";
import { parseCustody, publicKeyOf } from "../../src/custody/setting.ts";
import { createCustodyBridge } from "../../src/custody/task.ts";
import { settledTransfers } from "../../src/custody/transfers.ts";
import { changesAfterMints, mintsDue, origins } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { FIRST_VERSION_POLICY, policyChange } from "../../src/records/policy.ts";
import { startBitcoin } from "../support/bitcoin-node.ts";
import { refusalsOf } from "../support/standard.ts";
import { tempChain } from "../support/temporary.ts";
import { testTerm } from "../support/term.ts";
import { withdraw } from "../support/withdraw.ts";

const CONFIRMATIONS = 2;
/** So that a move takes several transactions. */
const MAX_INPUTS = 3;
const [user] = randomAccounts(1);
const [a, b, c, d] = [1, 2, 3, 4].map((byte) => new Uint8Array(32).fill(byte));
const twoOf = (...keys: Uint8Array[]) => `2:${keys.map(publicKeyOf)}`;

const node = await startBitcoin();
const rollup = new ChainNode(await tempChain([user]));
const { chain } = rollup;
const term = testTerm(chain);
let running: Promise<void> | undefined;
afterAll(async () => {
  term.end();
  await running?.catch(() => undefined);
  await node.stop();
});

function signer(name: string, key: Uint8Array, custody: string): RemoteSigner {
  const cosigner = new Cosigner({
    ...{ key, chain: "regtest", maxFeeRate: 200, maxInputs: MAX_INPUTS, allowsUnbacked: false, yieldNow: setImmediate },
    custody: parseCustody(custody, "regtest"),
    bitcoin: confirmed(node.bitcoin, CONFIRMATIONS),
    rollup: settledTransfers(chain, () => chain.head.number),
  });
  let updated = Promise.resolve();
  async function sign(request) {
    updated = updated.then(() => cosigner.update());
    await updated;
    return cosigner.sign(parseRequest(JSON.parse(JSON.stringify(request))));
  }
  return { name, sign };
}

const silent: RemoteSigner = { name: "silent", sign: () => new Promise(() => undefined) };
const liar: RemoteSigner = {
  name: "liar",
  sign: async () => ({ key: publicKeyOf(c), signatures: Array(MAX_INPUTS).fill("11".repeat(64)) }),
};

const status = () => bridgeStatus(term.records, chain);
const transfer = (id: string) =>
  findTransfers({ records: term.records, rollup: rollupOf(chain), settled: chain.head.number }, id)[0];

const rounds = new EventEmitter();
const nextChange = (maxMs: number) => {
  rounds.emit("end");
  return term.nextChange(maxMs);
};

/** Makes blocks on both chains until the value is as expected. The bridge does a whole round after each. */
const mining = (read: () => unknown) =>
  expect.poll(
    async () => {
      const withdrawals = mintsDue(term.records);
      if (withdrawals.length > 0)
        term.records.write(changesAfterMints(rollup.mine({ withdrawals }).block, term.records));
      await node.mine();
      await Promise.race([running, once(rounds, "end").then(() => once(rounds, "end"))]);
      return read();
    },
    { timeout: 60_000, interval: 1 },
  );

async function deposit(address: string, amount: number, account = user.address) {
  const { txid } = await node.ask("send", [{ [address]: amount }, { data: toHex(account).slice(2) }]);
  await mining(() => transfer(txid)?.state).toBe("credited");
  return transfer(txid);
}

async function isPaid(satoshis: bigint): Promise<void> {
  const [to, number] = [await node.ask("getnewaddress"), String(rollupOf(chain).count())];
  withdraw(rollup, user, satoshis, to);
  await mining(() => transfer(number)?.state).toBe("paid");
  expect(await node.ask("getreceivedbyaddress", to)).toBeCloseTo(Number(satoshis) / 1e8, 3);
}

const heldAt = async (address: string) => (await node.ask("scantxoutset", "start", [`addr(${address})`])).total_amount;

it("threshold signers take custody, pay withdrawals, are replaced, and refuse a sequencer that mints", {
  timeout: 240_000,
}, async () => {
  await node.ask("createwallet", "user");
  await node.mine(1, await node.ask("getnewaddress"));
  await node.mine(102);
  const own = taprootOf(bitcoinKey(term.key, "deposits"), "regtest");
  const first = `100;${own.address};${twoOf(a, b, c)}`;
  const second = `${first};${twoOf(a, b, d)}`;
  const [, one, two] = parseCustody(second, "regtest").vaults;
  const descriptor = `tr(50929b74c1a04954b78b4b6035e97a5e078a5a0f28ec96d547bfee9ace803ac0,sortedmulti_a(2,${[a, b, c].map(publicKeyOf)}))`;
  const described = await node.ask("getdescriptorinfo", descriptor);
  expect(await node.ask("deriveaddresses", described.descriptor)).toEqual([one.address]);

  const sent = new Map<string, Uint8Array>();
  const send = (raw: Uint8Array) => sent.set(readTransaction(raw).id, raw) && node.bitcoin.send(raw);
  const bitcoin = { ...node.bitcoin, send, until: () => bitcoin };
  let custody: string | undefined;
  let signers: readonly RemoteSigner[] = [];
  term.records.write([[recordNames.key, term.key], policyChange({ ...FIRST_VERSION_POLICY, dataFrom: 1 })]);
  running = createCustodyBridge({
    ...{ bitcoin, confirmations: CONFIRMATIONS, everyMs: 10, maxInputs: MAX_INPUTS, startHeight: 100 },
    ...{ settled: () => chain.head.number, signers: () => signers, wanted: async () => custody },
  }).run({ ...term, nextChange });

  for (let count = 0; count < 5; count++) await deposit(own.address, 0.1);
  await isPaid(1_000_000n);

  custody = first;
  await mining(() => status().problem).toMatch(/coins wait to move .* brings .* for the fees/);
  await deposit(own.address, 0.001, WITHDRAWALS_ADDRESS);
  await mining(() => status().problem).toMatch(/too few signers sign/);
  expect(status().address).toBe(own.address);
  signers = [liar, silent, signer("a", a, first), signer("b", b, first)];
  await mining(() => heldAt(own.address)).toBe(0);
  expect(status().address).toBe(one.address);
  await isPaid(2_000_000n);
  expect(Number((await deposit(own.address, 0.2))?.amount) / 1e18).toBeCloseTo(0.2, 3);

  // Only the sequencers and one signer want the new vault. Payouts go on from the old one.
  custody = second;
  signers = [signer("a", a, second), signer("b", b, first), signer("d", d, second)];
  await mining(() => status().problem).toMatch(/b: the coins are in the last vault of its CUSTODY/);
  await isPaid(3_000_000n);
  expect(status().address).toBe(one.address);
  signers = [signer("a", a, second), signer("c", c, second), signer("d", d, second)];
  await mining(() => heldAt(one.address)).toBe(0);
  await deposit(one.address, 0.3);
  expect(status()).toMatchObject({ address: two.address, problems: [], shortfall: "0" });
  // A return for any other reason than the address would look like minting to the signers.
  withdraw(rollup, user, 50_000n, "no address");
  withdraw(rollup, user, 10n ** 9n, await node.ask("getnewaddress"));
  await mining(() => ["3", "4"].map((number) => transfer(number)?.state)).toEqual(["returned", "stuck"]);
  await isPaid(60_000_000n);
  const audited = await readBitcoin(node.bitcoin, own.script, 100, await node.bitcoin.tip());
  expect([audited.deposits.length, audited.payments.length, String(audited.held)]).toEqual([8, 4, status().satoshis]);

  const held = await heldAt(two.address);
  const minted = { index: 99n, validatorIndex: origins.bitcoin, address: user.address, amount: 100_000_000n };
  rollup.mine({ withdrawals: [minted] });
  withdraw(rollup, user, 10_000_000n, await node.ask("getnewaddress"));
  await mining(() => status().problem).toMatch(/a: the vault lacks .* credit 99 for .* has no deposit/);
  expect(await heldAt(two.address)).toBe(held);
  for (const raw of sent.values()) expect(refusalsOf([raw])).toEqual([]);
});
