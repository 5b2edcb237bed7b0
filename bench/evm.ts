/**
 * Measures how many transactions, contract calls and queries an Ethereum engine handles per second of CPU time,
 * compared with anvil. Each runs in a process of its own, and they take turns. Run: npm run bench -- evm [rounds]
 * [part of a line's name]
 */

import { fromHex, toHex } from "../packages/evm/dist/index.js";
import { callData, creation } from "./evm/contract.ts";
import { mine, type Payload, receiptOf, senders, sign } from "./evm/load.ts";
import { MISSING_ANVIL, type Request, type Server, startAnvil, startOurs } from "./evm/server.ts";
import { alternate, inParallel, pluck, ratios, timed } from "./harness/measure.ts";
import { isChosen } from "./harness/only.ts";
import { findProgram } from "./harness/processes.ts";
import { benchmark, type Row, spread, table } from "./harness/report.ts";

/** One line of the result. `run` does the work once and returns its amount in the row's unit. */
interface Work {
  readonly name: string;
  readonly unit: string;
  /** Prepares one round. All nodes receive the same data. */
  readonly prepare: () => (server: Server) => Promise<number>;
}

const receiver = (index: number) => fromHex(`0x${(0xace00000 + (index % 1000)).toString(16).padStart(40, "0")}`);

/** Blocks with 1,400 payments or 800 token transfers are half full. */
function payments(name: string, perBlock: number, payload: (index: number) => Payload, perRequest?: number): Work {
  const blocks = 4;
  return {
    name,
    unit: "transactions",
    prepare: () => {
      const all = Array.from({ length: blocks }, () =>
        Array.from({ length: perBlock }, (_, index) => sign(index, payload(index))),
      );
      return async (server) => {
        for (const raw of all) await receiptOf(server, await mine(server, raw, perRequest));
        return blocks * perBlock;
      };
    },
  };
}

/** Transactions that use up to 28 million gas each. One iteration of the loop takes about `gasEach`. */
function loops(name: string, to: Uint8Array, gasEach: number): Work {
  const data = callData(`${name}(uint256)`, BigInt(Math.floor(28_000_000 / gasEach)));
  return {
    name,
    unit: "million gas",
    prepare: () => {
      const raw = Array.from({ length: 12 }, (_, index) => sign(index, { to, data, gasLimit: 30_000_000n }));
      return async (server) => {
        let gas = 0;
        for (const one of raw) gas += Number((await receiptOf(server, await mine(server, [one]))).gasUsed);
        return gas / 1e6;
      };
    },
  };
}

function queries(name: string, count: number, request: (index: number) => Request): Work {
  return {
    name,
    unit: "answers",
    prepare: () => async (server) => {
      await inParallel(8, async (lane) => {
        for (let index = lane; index < count; index += 8) await server.batch([request(index)]);
      });
      return count;
    },
  };
}

function allWork(token: Uint8Array): readonly Work[] {
  const pay = (index: number): Payload => ({ to: receiver(index), value: 1n, gasLimit: 21_000n });
  const transfer = (index: number): Payload => ({
    to: token,
    data: callData("transfer(address,uint256)", BigInt(toHex(receiver(index))), 1n),
    gasLimit: 60_000n,
  });
  const holder = (index: number) => senders[index % senders.length]!.address;
  const balanceOf = (index: number) => toHex(callData("balanceOf(address)", BigInt(toHex(holder(index)))));
  const topic = toHex(callData("", BigInt(toHex(receiver(7)))).subarray(4));
  const blocks = { fromBlock: "0x2", toBlock: "latest" };
  return [
    payments("payments, raw to mined", 1_400, pay),
    payments("the same, one request each", 1_400, pay, 1),
    payments("token transfers, raw to mined", 800, transfer),
    loops("arithmetic", token, 310),
    loops("hashes", token, 125),
    loops("storing", token, 950),
    queries("eth_call of balanceOf", 5_000, (index) => ({
      method: "eth_call",
      params: [{ to: toHex(token), data: balanceOf(index) }, "latest"],
    })),
    queries("eth_getBalance", 5_000, (index) => ({
      method: "eth_getBalance",
      params: [toHex(holder(index)), "latest"],
    })),
    queries("eth_getLogs of one receiver", 200, () => ({
      method: "eth_getLogs",
      params: [{ ...blocks, address: toHex(token), topics: [null, null, topic] }],
    })),
  ];
}

/** Deploys the contract, which gets the same address on all nodes. */
async function deploy(servers: readonly Server[]): Promise<Uint8Array> {
  const raw = sign(0, { data: creation(senders.map(({ address }) => address)), gasLimit: 5_000_000n });
  const addresses = [];
  for (const server of servers) addresses.push((await receiptOf(server, await mine(server, [raw]))).contractAddress);
  return fromHex(addresses[0] as string);
}

async function measure(work: Work, servers: readonly Server[], rounds: number): Promise<Row> {
  const runs = Array.from({ length: 1 + rounds }, work.prepare);
  const [ours = [], theirs] = await alternate(servers, { rounds }, async (server, round) => {
    const timing = await timed(() => runs[round]!(server), server.cpuSeconds);
    return timing.result / timing.cpuSeconds;
  });
  process.stderr.write(`${work.name}: ${spread(ours)} ${theirs ? spread(theirs) : ""}\n`);
  return [work.name, work.unit, spread(ours), ...(theirs ? [spread(theirs), spread(ratios(ours, theirs), 2)] : [])];
}

await benchmark(async () => {
  const [rounds = "5", only = ""] = process.argv.slice(2);
  const anvil = findProgram("anvil", "ANVIL");
  const servers = [await startOurs(), ...(anvil ? [await startAnvil(anvil)] : [])];
  await servers[0]!.call("evm_setAutomine", false);
  const token = await deploy(servers);
  const rows: Row[] = [];
  for (const work of allWork(token))
    if (isChosen(work.name, only)) rows.push(await measure(work, servers, Number(rounds)));
  return [
    "For each second of CPU time of the node's process, its JSON-RPC included. Transactions come in requests of 100.",
    ...(anvil ? [] : [MISSING_ANVIL]),
    table(["", "a second", ...pluck(servers, "name"), ...(anvil ? ["ratio"] : [])], rows),
  ];
});
