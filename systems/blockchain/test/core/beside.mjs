// Runs this project's bitcoind beside Bitcoin Core's, encrypted (v2) and plain (v1): see README.md beside this file.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort, until as waitUntil } from "@coracle/testing";

const OURS = fileURLToPath(new URL("../../bin/bitcoind.js", import.meta.url));
const [theirs, blocks = "2000"] = process.argv.slice(2);
if (!theirs) {
  process.stderr.write("Usage: node systems/blockchain/test/core/beside.mjs <Bitcoin Core's bitcoind> [blocks]\n");
  process.exit(2);
}
const folder = mkdtempSync(join(tmpdir(), "beside-core-"));
const running = new Set();
try {
  for (const isEncrypted of [true, false]) await runAll(isEncrypted);
} finally {
  await Promise.all([...running].map((node) => node.kill()));
  rmSync(folder, { recursive: true, force: true });
}

async function runAll(isEncrypted) {
  const name = isEncrypted ? "v2" : "v1";
  const core = await open(join(folder, `core-${name}`), theirs, isEncrypted);
  const ours = await open(join(folder, `ours-${name}`), OURS, isEncrypted);
  await sync(`${name}: ours from Core`, core, ours);
  await sync(`${name}: Core from ours`, ours, core);
  await reorganise(`${name}: Core gives way`, ours, core);
  await reorganise(`${name}: ours gives way`, core, ours);
  await pay(`${name}: Core pays ours`, core, ours);
  await pay(`${name}: ours pays Core`, ours, core);
  const [peer] = await ours.call("getpeerinfo");
  log(`${name}: the connection`, `${peer.transport_protocol_type}, ${peer.subver}`);
  for (const node of [core, ours]) await node.stop();
}

/** One mines while the other is away. The other is killed while it fetches the blocks, and goes on. */
async function sync(what, from, to) {
  await to.stop();
  const address = await from.address();
  for (let left = Number(blocks); left > 0; left -= 500)
    await from.call("generatetoaddress", Math.min(500, left), address);
  await to.start();
  const startedAt = performance.now();
  const height = await from.call("getblockcount");
  await to.connect(from);
  await until(async () => (await to.call("getblockcount")) > height - Number(blocks) * 0.9, "some blocks");
  const reached = await to.call("getblockcount");
  await to.kill();
  await to.start();
  await to.connect(from);
  await agree(from, to);
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(1);
  log(what, `${blocks} blocks in ${seconds} s, killed at ${reached} of ${height}`);
}

/** Both mine while they are apart. The one with fewer blocks gives way. */
async function reorganise(what, winner, loser) {
  for (const node of [winner, loser]) await node.call("setnetworkactive", false);
  await loser.call("generatetoaddress", 5, await loser.address());
  await winner.call("generatetoaddress", 8, await winner.address());
  for (const node of [winner, loser]) await node.call("setnetworkactive", true);
  await loser.connect(winner);
  await agree(winner, loser);
  const tips = await loser.call("getchaintips");
  log(what, `${tips.filter(({ branchlen }) => branchlen === 5).length} branch of 5 blocks dropped for 8`);
}

async function pay(what, from, to) {
  const txid = await from.call("sendtoaddress", await to.address(), 1.5);
  await until(async () => (await to.call("getrawmempool")).includes(txid), "the payment in the other's mempool");
  await to.call("generatetoaddress", 1, await to.address());
  await agree(from, to);
  const { confirmations, amount } = await to.call("gettransaction", txid);
  if (confirmations !== 1 || amount !== 1.5) throw new Error(`${what}: ${amount}, ${confirmations} confirmations`);
  log(what, "1.5, confirmed by the receiver's block");
}

/** Both have the same tip, and the same coins at it. */
async function agree(a, b) {
  await until(async () => (await a.call("getbestblockhash")) === (await b.call("getbestblockhash")), "one tip");
  const [left, right] = await Promise.all([a, b].map((node) => node.call("gettxoutsetinfo", "muhash")));
  if (left.muhash !== right.muhash) throw new Error(`different coins at block ${left.height}`);
}

async function open(datadir, program, isEncrypted) {
  mkdirSync(datadir);
  const [port, rpcPort] = [await freePort(), await freePort()];
  const flags = [`-datadir=${datadir}`, "-regtest", `-bind=127.0.0.1:${port}`, `-rpcport=${rpcPort}`];
  flags.push(`-v2transport=${Number(isEncrypted)}`, "-fallbackfee=0.0002", "-printtoconsole=0", "-listenonion=0");
  let child;
  const node = {
    port,
    async start() {
      child = spawn(program, flags, { stdio: ["ignore", "ignore", "inherit"] });
      running.add(node);
      await until(
        () =>
          node.call("getblockcount").then(
            () => true,
            () => false,
          ),
        `an answer of ${program}`,
      );
      const loaded = await node.call("listwallets");
      if (loaded.length === 0) await node.call("createwallet", "w").catch(() => node.call("loadwallet", "w"));
    },
    async call(method, ...params) {
      const cookie = readFileSync(join(datadir, "regtest/.cookie"), "utf8");
      const response = await fetch(`http://127.0.0.1:${rpcPort}/`, {
        method: "POST",
        headers: { authorization: `Basic ${btoa(cookie)}` },
        body: JSON.stringify({ id: 1, method, params }),
      });
      const { result, error } = await response.json();
      if (error) throw new Error(`${method}: ${error.message}`);
      return result;
    },
    address: () => node.call("getnewaddress"),
    async connect(other) {
      await node.call("addnode", `127.0.0.1:${other.port}`, "onetry");
      await until(async () => (await node.call("getpeerinfo")).length > 0, "a connection");
    },
    async stop() {
      if (!running.has(node)) return;
      await node.call("stop");
      await ended();
    },
    async kill() {
      child.kill("SIGKILL");
      await ended();
    },
  };
  const ended = async () => {
    if (child.exitCode === null && child.signalCode === null) await once(child, "exit");
    running.delete(node);
  };
  await node.start();
  return node;
}

function log(what, result) {
  process.stdout.write(`${what}: ${result}\n`);
}

function until(condition, what) {
  return waitUntil(condition, what, 300_000);
}
