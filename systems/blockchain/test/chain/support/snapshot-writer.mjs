// Starts a new chain from a snapshot of another, and feeds it the old blocks, until it kills itself.
// Usage: node snapshot-writer.mjs <dist> <dir> <write> before|during|after <source dir> <file> <hash>
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { openDeadly } from "./deadly-database.mjs";

const [dist, dir, fatalWrite, moment, from, file, hash] = process.argv.slice(2);
const load = (path) => import(pathToFileURL(join(dist, path)).href);
const { openChain } = await load("chain/open-chain.js");
const { openDatabase } = await load("chain/store/database.js");
const { regtest } = await load("consensus/params.js");

const rules = { checkHeader: () => undefined, checkBlock: () => undefined, checkInputs: async () => undefined };
const common = { network: regtest, rules, diskReserveBytes: 0 };
const source = await openChain({ ...common, dir: from });
const snapshotHash = Buffer.from(hash, "hex");
const open = () => openDeadly(openDatabase, dir, fatalWrite, moment);
const chain = await openChain({ ...common, dir, snapshotHash, open });
const entries = Array.from({ length: source.tip.height }, (_, i) => source.at(i + 1));
await chain.addHeaders(entries.map((entry) => source.header(entry)));
if (chain.snapshot.isAwaited) await chain.snapshot.load(file);
for (const entry of chain.missing(1000)) await chain.addBlock(await source.block(source.entry(entry.hash)));
while (chain.snapshot.backgroundValidation) await new Promise((resolve) => setTimeout(resolve, 5));
process.kill(process.pid, "SIGKILL");
