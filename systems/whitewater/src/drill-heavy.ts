/** The load of `coracle drill whitewater --fault heavy`: very large requests, all within the default limits. */
import type { HeavyWork } from "@coracle/drill";
import type { HttpRequest } from "./cli/client.ts";
import { systemCode } from "./errors.ts";

const SMALL_KEYS = 20_000;
const LARGE_KEYS = 32;
/** A request may have 1.5 MiB, with its key. */
const VALUE_BYTES = (1536 << 10) - 1024;
/** How many writes are under way at once. */
const WRITERS = 32;

const BALLAST_BYTES = 1 << 20;
const BALLAST_PUTS = 8;

/** A put whose condition fails goes through the log, and changes nothing. A stored value would stay in the history. */
export async function addBallast(call: (request: HttpRequest) => Promise<unknown>): Promise<number> {
  const body = Buffer.alloc(BALLAST_BYTES, "b");
  const put = () =>
    call({ method: "PUT", path: "/v1/kv/drill%3Aballast?if-revision=1", body }).catch((error: unknown) => {
      if (systemCode(error) !== "conflict") throw error;
    });
  await Promise.all(Array.from({ length: BALLAST_PUTS }, put));
  return BALLAST_PUTS * BALLAST_BYTES;
}

export function heavyWork(prefix: string, call: (request: HttpRequest) => Promise<unknown>): HeavyWork {
  const pathOf = (name: string): string => `/v1/kv/${encodeURIComponent(prefix + name)}`;
  const putAll = (group: string, count: number, body: Uint8Array): Promise<unknown> => {
    let next = 0;
    const write = async (): Promise<void> => {
      while (next < count) await call({ method: "PUT", path: pathOf(group + next++), body });
    };
    return Promise.all(Array.from({ length: WRITERS }, write));
  };
  const readAll = (group: string) => call({ path: `${pathOf(group)}?prefix&limit=${SMALL_KEYS}` });
  const deleteAll = async (): Promise<void> => void (await call({ method: "DELETE", path: `${pathOf("")}?prefix` }));
  return {
    requests: [
      { name: "32 puts of 1.5 MiB at once", send: () => putAll("large/", LARGE_KEYS, Buffer.alloc(VALUE_BYTES, "v")) },
      { name: "a range of 48 MiB", send: () => readAll("large/") },
      { name: "20,000 puts, 32 at once", send: () => putAll("small/", SMALL_KEYS, Buffer.alloc(100, "v")) },
      { name: "a range of 20,000 keys", send: () => readAll("small/") },
      { name: "a snapshot of the store", send: () => call({ path: "/v1/snapshot" }) },
      { name: "one delete of all those keys", send: deleteAll },
    ],
    cleanUp: deleteAll,
  };
}
