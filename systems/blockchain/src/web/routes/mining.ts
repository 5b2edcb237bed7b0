/** The REST API's routes for mining. */
import * as schemas from "../schemas.ts";
import { type Route, route } from "./route.ts";

const both = ["v1", "admin"] as const;
const MAX_BLOCKS = 1000;
const MAX_TRIES = 1_000_000;

export const miningRoutes: readonly Route[] = [
  route({
    method: "GET",
    at: both,
    access: "open",
    path: "/mining/info",
    requestClass: "fixed",
    tag: "Mining",
    summary: "Difficulty and hash rate",
    answer: schemas.mining,
    handle: ({ backend }) => backend.mining(),
  }),
  route<unknown, unknown, { nblocks: number; address: string; maxtries: number }>({
    method: "POST",
    at: both,
    access: "spend",
    path: "/mining/generatetoaddress",
    requestClass: "scan",
    tag: "Mining",
    summary: "Mines blocks now, on this node",
    body: schemas.object(
      {
        nblocks: { type: "integer", minimum: 1, maximum: MAX_BLOCKS },
        address: { ...schemas.address, minLength: 26 },
        maxtries: { type: "integer", minimum: 1, maximum: MAX_TRIES, default: MAX_TRIES },
      },
      ["maxtries"],
    ),
    answer: schemas.object({ block_hashes: schemas.list({ type: "string" }), message: { type: "string" } }),
    handle: async ({ backend, body, signal }) => {
      const { nblocks, address, maxtries } = body;
      const hashes = await backend.generate({ blocks: nblocks, address, maxTries: maxtries, signal });
      const rest = hashes.length < nblocks ? `; ${nblocks - hashes.length} not found within ${maxtries} tries` : "";
      return { block_hashes: hashes, message: `${hashes.length} blocks mined${rest}` };
    },
  }),
  ...([true, false] as const).map((on) =>
    route({
      method: "POST",
      at: ["admin"],
      access: "open",
      path: on ? "/mining/start" : "/mining/stop",
      requestClass: "fixed",
      tag: "Mining",
      summary: on
        ? "Mines in the background from now on, until a restart"
        : "Mines in the background no more, until a restart",
      answer: schemas.mining,
      handle: ({ backend }) => backend.setMining(on),
    }),
  ),
  route({
    method: "GET",
    at: ["admin"],
    access: "open",
    path: "/peers",
    requestClass: "fixed",
    tag: "Node",
    summary: "Connected peers",
    answer: schemas.list(schemas.peer),
    handle: ({ backend }) => backend.peers(),
  }),
];
