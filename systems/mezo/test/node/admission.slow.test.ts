import { fromHex, toHex } from "@coracle/evm";
import { afterAll, beforeAll, expect, it } from "vitest";
import { SignerWatch } from "../../src/bridge/signer-watch.ts";
import { MezoError } from "../../src/errors.ts";
import { admission } from "../../src/node/admission.ts";
import { Bridge } from "../../src/node/bridge.ts";
import { addresses } from "../../src/precompiles/addresses.ts";
import { assetsBridge, mintingInput } from "../../src/precompiles/assets-bridge/assets-bridge.ts";
import { btc } from "../../src/precompiles/btc.ts";
import { maintenance } from "../../src/precompiles/maintenance.ts";
import { validatorPool } from "../../src/precompiles/validator-pool/pool.ts";
import { ETHER } from "../genesis/fixtures.ts";
import { accounts, inputOf, TestChain } from "../precompiles/chain.ts";

const [token, bridge, listed, customer] = [0x7b, 0xb1, 0x11, 0xe7].map((byte) => new Uint8Array(20).fill(byte));
const founders = accounts.slice(0, 5).map((account) => toHex(account));

let chain: TestChain;
beforeAll(async () => {
  chain = await TestChain.open(5, {
    source_btc_token: toHex(token),
    refused_recipients: [toHex(listed)],
    current_outflow_limits: [{ token: addresses.btc, limit: String(ETHER) }],
  });
  chain.send(0, btc.address, inputOf(btc, "approve", assetsBridge.address, ETHER));
}, 60_000);
afterAll(() => chain.close());

const call = (sender: number, contract, name: string, ...values) => ({
  sender: accounts[sender],
  to: contract.address,
  data: inputOf(contract, name, ...values),
});
const out = (amount: bigint, to = customer) => call(0, assetsBridge, "bridgeOut", btc.address, amount, 0n, to);
const leave = (sender: number) => call(sender, validatorPool, "leave");
const kick = (sender: number, kicked: number) => call(sender, validatorPool, "kick", accounts[kicked]);

/** `signers` are what the sidecar has told, if it has. */
function admitting({ signers = undefined, mezoChainId = undefined, waiting = [] } = {}) {
  const watch = { contract: toHex(bridge), mismatch: undefined, signers: new SignerWatch() };
  const told = signers && { accounts: [...signers].sort(), threshold: 4, asOf: 0n };
  watch.signers.update({ chainId: 1n, token, mezoChainId }, { signers: told, finalSigners: told, active: signers });
  const admit = admission({ chain: chain.node.chain, watch, waiting: () => waiting });
  return (transaction) => expect(() => admit(transaction));
}

it("a node refuses withdrawals that would be lost, are too small, or lack signers", () => {
  const admit = admitting({ signers: founders });
  admit(out(ETHER / 1000n)).not.toThrow();
  admit(out(ETHER / 1000n - 1n)).toThrow("less than 0.001 BTC");
  for (const recipient of [token, bridge]) admit(out(ETHER, recipient)).toThrow("the coins would be lost");
  admit({ ...out(1n), data: out(1n).data.slice(0, 40) }).not.toThrow();
  admitting({ signers: founders.slice(0, 3) })(out(ETHER)).toThrow("only 3 of its signers are validators");
});

/** Runs a node's bridge, whose sidecar answers with `payoutContract` or is away. `recorded` is in its data folder. */
function running(state: { payoutContract?: object | undefined; recorded?: object }) {
  const away = () => Promise.reject(new MezoError("unreachable", "no answer"));
  const node = new Bridge({
    chain: chain.node.chain,
    sidecar: { locksFrom: away, attest: away, payer: async () => state.payoutContract ?? away() },
    record: { read: async () => state.recorded, write: async () => {} },
  });
  const admit = admission({ chain: chain.node.chain, watch: node.watch, waiting: () => [] });
  return async (transaction) => {
    const stopping = new AbortController();
    const round = node.run(stopping.signal);
    stopping.abort();
    await round;
    admit(transaction);
  };
}

it.each([
  ["token", { token: listed }, "and the genesis names"],
  ["chain", { mezoChainId: 7n }, "is for chain 7"],
])("a node refuses withdrawals while the sidecar reports a different %s", async (_, other, message) => {
  const own = { chainId: 1n, token, bridge };
  const state = { payoutContract: { ...own, ...other } };
  const admit = running(state);
  await expect(admit(out(ETHER))).rejects.toThrow(message);
  state.payoutContract = undefined;
  await expect(admit(out(ETHER))).rejects.toThrow(message);
  state.payoutContract = own;
  await admit(out(ETHER));
});

it("without its sidecar, a node checks withdrawals against its recorded Ethereum identity", async () => {
  const recorded = { chainId: 1, bridge: toHex(bridge), token: toHex(token) };
  await running({ recorded })(out(ETHER));
  await expect(running({ recorded })(out(ETHER, bridge))).rejects.toThrow("the coins would be lost");
  const admit = running({ recorded: { ...recorded, token: toHex(listed) } });
  await expect(admit(out(ETHER))).rejects.toThrow("and the genesis names");
});

it("the chain itself refuses only the recipients that its genesis lists", async () => {
  await expect(chain.call(0, assetsBridge.address, out(1n, listed).data)).rejects.toThrow("would be lost");
  await chain.call(0, assetsBridge.address, out(1n, token).data);
});

it("a node refuses a validator's exit that leaves the contract too few signers, counting pending exits", () => {
  admitting({ signers: founders })(leave(4)).not.toThrow();
  const admit = admitting({ signers: founders, waiting: [leave(4)] });
  admit(leave(4)).not.toThrow();
  admit(leave(3)).toThrow("needs 4 signatures, and only 3 of its signers would be validators");
  admit(kick(0, 3)).toThrow("whose signers never change");
  admitting({ signers: founders, waiting: [kick(1, 4)] })(leave(3)).not.toThrow();
  admitting({ signers: founders, waiting: [leave(4)], mezoChainId: 31_611n })(leave(3)).toThrow("remove-bridge");
});

it("after a deposit, a validator may leave only if the sidecar has reported the signers or withdrawals are paused", () => {
  const admit = admitting({ waiting: [leave(4)] });
  admit(leave(3)).not.toThrow();
  const data = mintingInput([{ sequence: 1n, recipient: fromHex(founders[0]), amount: 1n }], token);
  chain.node.mine({ systemCall: { to: assetsBridge.address, data, gasLimit: 500_000n } });
  admit(leave(3)).toThrow("sidecar has not told who must sign");
  chain.send(0, maintenance.address, inputOf(maintenance, "setBridgeLockdown", false, true));
  admit(leave(3)).not.toThrow();
});
