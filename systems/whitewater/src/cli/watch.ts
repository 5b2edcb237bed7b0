/** Follows a watch over HTTP. If the connection breaks, it continues at the next endpoint, and misses no change. */
import { readLines } from "@coracle/base/lines";
import { open, readResponse, type Target } from "./client.ts";
import { responseError } from "./http-response.ts";
import type { KeyLine } from "./text.ts";

export interface WatchLine extends KeyLine {
  readonly type: string;
  readonly modRevision?: number;
  /** Only in `compacted` events. */
  readonly revision?: number;
}

/** Yields each line once, until no endpoint answers. `pathFrom` builds the request path for a start revision. */
export async function* watchEvents(
  target: Target,
  pathFrom: (revision: string | undefined) => string,
  firstRevision: string | undefined,
): AsyncGenerator<{ line: string; event: WatchLine }> {
  // A revision can have many changes, and a connection can break between them. So the last revision is asked for
  // again, and its first `reported` changes are skipped: all members send them in the same order.
  let revision = firstRevision;
  let reported = 0;
  for (let attempt = 0, failures = 0; ; attempt++) {
    const endpoint = target.endpoints[attempt % target.endpoints.length] as string;
    try {
      const response = await open({ ...target, timeoutMs: 0 }, endpoint, { path: pathFrom(revision) });
      if (response.statusCode !== 200) throw responseError(await readResponse(endpoint, response));
      failures = 0;
      const current = response.headers["x-whitewater-revision"];
      if (!Number(revision) && current !== undefined) revision = String(Number(current) + 1);
      let received = 0;
      for await (const line of readLines(response)) {
        const event = JSON.parse(line) as WatchLine;
        // After `compacted`, the reader must read the keys again, and gets the changes that follow.
        const eventRevision = event.modRevision ?? event.revision;
        if (eventRevision !== undefined && (String(eventRevision) !== revision || event.modRevision === undefined))
          [revision, reported, received] = [String(eventRevision), 0, 0];
        if (event.modRevision !== undefined && ++received <= reported) continue;
        reported = Math.max(reported, received);
        yield { line, event };
      }
    } catch (error) {
      if (++failures > target.endpoints.length) throw error;
    }
  }
}
