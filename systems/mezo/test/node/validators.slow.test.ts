import { toHex } from "@coracle/evm";
import { hex } from "@scure/base";
import { afterEach, expect, it } from "vitest";
import { validatorPoolAt } from "../../src/node/validators.ts";
import { validatorPool } from "../../src/precompiles/validator-pool/pool.ts";
import { transactionOf } from "../genesis/fixtures.ts";
import { inputOf } from "../precompiles/chain.ts";
import { genesisOf, members, Network, SOON } from "./network.ts";

const [owner, leaver, , , newcomer] = members;
const description = { moniker: "fifth", identity: "", website: "", securityContact: "", details: "" };
const network = new Network(genesisOf(4));
afterEach(() => network.close());

const nodeOf = ({ index }) => network.running.find((node) => node.index === index).node;
const operators = ({ node }) => validatorPoolAt(node.chain.state).validators.operators().map(toHex);
const nameOf = ({ operator }) => toHex(operator);

/** Sends a call through the caller's own node, and waits until it is in a block. */
async function call(member, nonce, method, ...values) {
  const data = inputOf(validatorPool, method, ...values);
  const { hash, encoded } = transactionOf(member, nonce, { to: validatorPool.address, data });
  await network.running.find(({ index }) => index === member.index).service.pool.add(encoded);
  const { reader } = nodeOf(member).chain;
  await expect.poll(() => reader.position(hash), SOON).toBeDefined();
  const { block, index } = reader.position(hash);
  expect(reader.receipts(block)[index].status).toBe(1);
}

/** Waits for a later block that this validator has signed. */
async function signs({ validatorKey }) {
  const { bft } = network.running.find(({ index }) => index === newcomer.index);
  const from = bft.status().height;
  const signers = async () => {
    const { height } = bft.status();
    const stored = height > from ? await bft.block(height) : undefined;
    return stored?.commit.signatures.map(({ validator }) => validator) ?? [];
  };
  await expect.poll(signers, SOON).toContain(hex.encode(validatorKey.publicKey));
}

it("a fifth validator applies, is approved and signs; one leaves; a restarted node has the same set", async () => {
  for (const member of members) await network.start(member);
  // Wait for all connections: a transaction that is sent earlier is repeated only after some blocks.
  await expect.poll(() => network.running.map(({ bft }) => bft.status().peers.length), SOON).toEqual([4, 4, 4, 4, 4]);
  await call(newcomer, 0n, "submitApplication", newcomer.validatorKey.publicKey, description);
  await call(owner, 0n, "approveApplication", newcomer.operator);
  await signs(newcomer);

  await call(leaver, 0n, "leave");
  await network.stop(leaver);
  await network.stop(owner);
  // Three of four validators are enough. If the one that left still counted, they would be three of five.
  await signs(newcomer);
  await network.start(owner);
  await signs(owner);
  const staying = members.filter((member) => member !== leaver).map(nameOf);
  for (const node of network.running) expect(operators(node).sort()).toEqual(staying.sort());
}, 600_000);
