/** Turns a table of gRPC calls into a suite of the sweep. */
import { inParallel } from "../harness/measure.ts";
import type { Batch, Growth, Suite, Workload } from "../harness/sweep.ts";
import { sizesOf } from "../harness/sweep-sizes.ts";
import type { Client, Reply } from "./client.ts";

export interface Input {
  readonly client: Client;
  /** The size of the data. */
  readonly n: number;
  /** The call's number, which no other call has. */
  readonly i: number;
}

export interface RowOptions {
  readonly maxCalls?: number;
  readonly user?: string;
  readonly until?: (replies: readonly Reply[], n: number) => boolean;
  /** The call that stands in for one that etcd 3.4 lacks. */
  readonly peerMethod?: string;
  /** What must be equal, where the whole replies can't be. */
  readonly compare?: (replies: readonly Reply[]) => unknown;
}

/** The name begins with the method. Making the request, or a stream's list of them, is not measured. */
export type Row = readonly [name: string, growth: Growth, request: (input: Input) => object, options?: RowOptions];

export interface Table {
  readonly name: string;
  readonly unit: string;
  readonly small: number;
  readonly usual: number;
  readonly rows: readonly Row[];
  fill(client: Client, n: number): Promise<unknown>;
  write?(client: Client, n: number): Promise<unknown>;
}

export const methodOf = ([name]: Row): string => name.split(" ")[0]!;
export const list = <T>(length: number, item: (index: number) => T): T[] => Array.from({ length }, (_, i) => item(i));
export const ANY_REPLY: RowOptions = { compare: (replies) => replies.length > 0 };
export const lengthOf = (field: string) => (replies: readonly Reply[]) =>
  replies.reduce((sum, reply) => sum + (reply[field] as readonly unknown[]).length, 0);

const CALLS_AT_ONCE = 16;

export async function repeat(count: number, call: (index: number) => Promise<unknown>): Promise<void> {
  await inParallel(CALLS_AT_ONCE, async (lane) => {
    for (let index = lane; index < count; index += CALLS_AT_ONCE) await call(index);
  });
}

/** They depend on the order in which concurrent calls arrive, or on the clock. */
const VOLATILE = new Set(["header", "createRevision", "modRevision", "version", "rev", "ttl"]);

/** Of a long list, the length and both ends. */
function summary(value: unknown): string {
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  if (Array.isArray(value)) return `${value.length} × [${summary(value[0])} … ${summary(value.at(-1))}]`;
  if (typeof value !== "object" || value === null) return String(value ?? "");
  return Object.entries(value)
    .flatMap(([name, field]) => (VOLATILE.has(name) ? [] : summary(field)))
    .join(" ");
}

function workloadOf(row: Row, countOf: (batch: Batch) => number): Workload<Client, string | Error> {
  const [name, growth, request, { maxCalls, user, until, peerMethod, compare } = {}] = row;
  const requests: object[][] = [];
  return {
    name,
    growth,
    maxCalls: maxCalls ?? (growth === "1" || growth === "log n" ? 64 : 2),
    prepare: (client, batch) =>
      repeat(batch.count, async (index) => {
        requests[index] = [await request({ client, n: countOf(batch), i: batch.first + index })].flat();
      }),
    run(client, batch) {
      const method = (client.isPeer && peerMethod) || methodOf(row);
      const options = { user, until: until && ((replies: readonly Reply[]) => until(replies, countOf(batch))) };
      const summaries: string[] = [];
      return repeat(batch.count, async (index) => {
        const replies = await client.stream(method, requests[index]!, options);
        summaries[index] = summary(compare ? compare(replies) : replies);
      }).then(
        () => summaries.join("; "),
        (error: Error) => error,
      );
    },
    check: (ours, peers) =>
      ours === peers ? undefined : [ours, peers].map((each) => String(each).slice(0, 150)).join(" ≠ "),
  };
}

export function suiteOf(table: Table, scale: number): Suite<Client, string | Error> {
  const { name, rows, fill, write } = table;
  const { counts, sizes } = sizesOf(table, scale);
  return {
    name,
    sizes,
    workloads: rows.map((row) => workloadOf(row, ({ size }) => counts[size])),
    async fill(client, size) {
      const { leases } = await client.call<{ leases: object[] }>("Lease/LeaseLeases");
      await repeat(leases.length, (index) => client.call("Lease/LeaseRevoke", leases[index]));
      // A compaction needs a new revision.
      await client.call("KV/Put", { key: "a" });
      await client.call("KV/DeleteRange", { key: "\0", rangeEnd: "\0" });
      client.baseRevision = await client.revision();
      await client.call("KV/Compact", { revision: client.baseRevision, physical: true });
      await fill(client, counts[size]);
    },
    ...(write && { write: (client, size) => write(client, counts[size]) }),
  };
}
