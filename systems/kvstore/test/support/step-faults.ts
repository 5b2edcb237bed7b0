/** Throws at a chosen step of an operation. It changes classes of the store, so only isolated tests may load it. */
import { KvStoreError } from "../../src/errors.ts";
import { LayeredKeyspace } from "../../src/store/keyspaces/layered-keyspace.ts";
import { Savepoint } from "../../src/store/keyspaces/savepoint.ts";
import { LayeredRows } from "../../src/store/layered-rows.ts";

export const REFUSAL = new KvStoreError("bad-arguments", "ERR injected");
export const OUT_OF_MEMORY = new RangeError("injected");
/** Operations that begin by reading this key are spared. */
export const NEIGHBOUR = "neighbour";

let fault: { readonly step: number; readonly error: Error } | undefined;
let stepsLeft = Number.POSITIVE_INFINITY;
let strikes = 0;

function step(): void {
  if (stepsLeft-- !== 0) return;
  strikes++;
  throw fault?.error;
}

function endOperation(): void {
  stepsLeft = Number.POSITIVE_INFINITY;
}

function surround(prototype: object, name: string, before: (args: unknown[]) => void, after?: () => void): void {
  const method = prototype[name];
  prototype[name] = function (...args: unknown[]) {
    before(args);
    const result = method.apply(this, args);
    after?.();
    return result;
  };
}

// There is a step before each access to a row, and one after each write, when its buffer may not be filled yet.
for (const name of ["get", "getHeader", "value", "find", "range", "rows", "byExpiry"])
  surround(LayeredRows.prototype, name, step);
for (const name of ["put", "allocate", "findWritable", "splice", "remove", "clear"])
  surround(LayeredRows.prototype, name, step, step);
surround(Savepoint.prototype, "begin", () => {
  stepsLeft = fault?.step ?? Number.POSITIVE_INFINITY;
});
for (const name of ["commit", "rollBack"]) surround(Savepoint.prototype, name, endOperation);
surround(LayeredKeyspace.prototype, "get", ([key]) => {
  if (String(key) === NEIGHBOUR) endOperation();
});

/** Until `disarm`, each operation throws `error` at this step. */
export function arm(step: number, error: Error): void {
  [fault, strikes] = [{ step, error }, 0];
}

/** Returns whether an operation has reached the step. */
export function disarm(): boolean {
  fault = undefined;
  return strikes > 0;
}

/** All rows but the neighbour's, and all that is derived from rows. */
export function stateOf(space: LayeredKeyspace): string {
  const tables = [space.ownership.keys, space.parts].flatMap((table) => [
    ...Array.from(table.rows({}), ({ key, stored }) =>
      String(key) === NEIGHBOUR ? "" : `${key.toString("latin1")}=${stored.toString("latin1")}`,
    ),
    ...Array.from(table.byExpiry(), ({ key, expiresAt }) => `${key} expires ${expiresAt}`),
    [table.size, table.expiring, table.isUnused, table.sizeCounter?.bytes],
  ]);
  const { hasCollections, hasDatabases, ownership } = space;
  const derived = [hasCollections, hasDatabases, space.physicalDbOf(0), space.nextReap(), ownership.record];
  return [...tables, JSON.stringify(derived)].join("\n");
}
