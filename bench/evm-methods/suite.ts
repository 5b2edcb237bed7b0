/** Turns a table of JSON-RPC calls into a suite of the sweep. */
import type { Request, Server } from "../evm/server.ts";
import type { Growth, Suite, Workload } from "../harness/sweep.ts";
import { sizesOf } from "../harness/sweep-sizes.ts";
import { Chain } from "./chain.ts";

export interface Input {
  readonly chain: Chain;
  /** The size of the data. */
  readonly n: number;
  /** The call's number, which no other call has. */
  readonly i: number;
}

/** What it does to make the parameters is not measured. */
export type Params = readonly unknown[] | ((input: Input) => readonly unknown[] | Promise<readonly unknown[]>);

export interface RowOptions {
  readonly maxCalls?: number;
  /** The results differ by design, so both need only succeed. */
  readonly differs?: boolean;
  /** The call that stands in for one that anvil lacks. Default: the same parameters. */
  readonly like?: readonly [method: string, params?: Params];
}

/** The name begins with the method. */
export type Row = readonly [name: string, growth: Growth, params: Params, options?: RowOptions];

export interface Table {
  readonly name: string;
  readonly unit: string;
  readonly small: number;
  readonly usual: number;
  readonly rows: readonly Row[];
  fill?(chain: Chain, n: number): Promise<unknown>;
  write?(chain: Chain): Promise<unknown>;
}

export const methodOf = ([name]: Row): string => name.split(" ")[0]!;
export const DIFFERS: RowOptions = { differs: true };
export const ONCE: RowOptions = { differs: true, maxCalls: 1 };
export const like = (...call: NonNullable<RowOptions["like"]>): RowOptions => ({ differs: true, like: call });

/** Others depend on the hashes and times of blocks, or on the order of transactions with the same price. */
const COMPARED = [
  "number",
  "blockNumber",
  "status",
  "transactions",
  "logs",
  "reward",
  "storageProof",
  "accessList",
  "structLogs",
  "pending",
];

function summary(value: unknown): string {
  if (Array.isArray(value)) return `${value.length} items`;
  if (typeof value !== "object" || value === null) return String(value);
  return COMPARED.flatMap((name) => (name in value ? `${name} ${summary(Reflect.get(value, name))}` : [])).join(", ");
}

export function suiteOf(table: Table, scale: number): Suite<Server, string | Error> {
  const { name, rows, fill, write } = table;
  const { counts, sizes } = sizesOf(table, scale);
  const chains = new Map<Server, Chain>();

  function workloadOf(row: Row): Workload<Server, string | Error> {
    const [name, growth, ownParams, { maxCalls, differs, like } = {}] = row;
    let requests: Request[] = [];
    return {
      name,
      growth,
      maxCalls: maxCalls ?? (growth === "1" || growth === "log n" ? 40 : 8),
      async prepare(server, { size, first, count }) {
        const [method, params = ownParams] = (server.name === "anvil" && like) || [methodOf(row)];
        requests = [];
        for (let i = first; i < first + count; i++) {
          const input = { chain: chains.get(server)!, n: counts[size], i };
          requests.push({ method, params: typeof params === "function" ? await params(input) : params });
        }
      },
      run: (server) =>
        server.batch(requests).then(
          (results) => (differs ? "done" : results.map(summary).join("; ")),
          (error: Error) => error,
        ),
      check: (ours, peers) =>
        ours === peers ? undefined : [ours, peers].map((each) => String(each).slice(0, 150)).join(" ≠ "),
    };
  }

  return {
    name,
    sizes,
    workloads: rows.map(workloadOf),
    async fill(server, size) {
      chains.set(server, await Chain.reset(server));
      await fill?.(chains.get(server)!, counts[size]);
    },
    ...(write && { write: (server) => write(chains.get(server)!) }),
  };
}
