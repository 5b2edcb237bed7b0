// Prunes a chain until it kills itself. Usage: node prune-writer.mjs <dist> <dir> <write> before|during|after
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { openDeadly } from "./deadly-database.mjs";

const [dist, dir, fatalWrite, moment] = process.argv.slice(2);
const load = (path) => import(pathToFileURL(join(dist, path)).href);
const { openChain } = await load("chain/open-chain.js");
const { openDatabase } = await load("chain/store/database.js");
const { regtest } = await load("consensus/params.js");

const chain = await openChain({
  dir,
  network: regtest,
  rules: {},
  diskReserveBytes: 0,
  prune: { kind: "manual" },
  open: () => openDeadly(openDatabase, dir, fatalWrite, moment),
});
await chain.prune(chain.tip.height);
await chain.close();
