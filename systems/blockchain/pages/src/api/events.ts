/**
 * Reads Server-Sent Events with `fetch`, because EventSource can't send the key that events of wallets need. Reconnects
 * with the number of the last event, so that none is missed. If the server can't tell which ones were missed, it sends
 * `reset`.
 */
import { untilSeen, whenHidden } from "./visibility.ts";

export interface ServerEvent {
  readonly name: string;
  readonly data: string;
}

interface Reader {
  readonly take: (chunk: string) => readonly ServerEvent[];
  readonly lastId: () => string | undefined;
}

/**
 * Parses the part of the format that our server uses: `id`, `event` and `data` lines, an empty line after each event,
 * and comments.
 */
function eventReader(): Reader {
  let rest = "";
  let lastId: string | undefined;
  const parse = (block: string): ServerEvent | undefined => {
    const fields = new Map(
      block.split("\n").flatMap((line) => {
        const colon = line.indexOf(": ");
        return colon <= 0 ? [] : [[line.slice(0, colon), line.slice(colon + 2)] as const];
      }),
    );
    lastId = fields.get("id") ?? lastId;
    const data = fields.get("data");
    return data === undefined ? undefined : { name: fields.get("event") ?? "message", data };
  };
  return {
    take: (chunk) => {
      const blocks = (rest + chunk).split("\n\n");
      rest = blocks.pop() ?? "";
      return blocks.flatMap((block) => parse(block) ?? []);
    },
    lastId: () => lastId,
  };
}

export interface ListenOptions {
  readonly key: string | undefined;
  /** The wallet whose payment events to receive. */
  readonly wallet: string | undefined;
  readonly signal: AbortSignal;
  readonly onEvent: (event: ServerEvent) => void;
  readonly onConnected: (connected: boolean) => void;
}

/**
 * Listens until aborted. Falls back to the chain's events alone if the wallet's webserver is down or the key is wrong.
 *
 * While the tab is hidden, it closes the connection: browsers allow a site only six, for all its tabs.
 */
export async function listen(options: ListenOptions): Promise<void> {
  const { key, wallet, signal, onConnected } = options;
  const reader = eventReader();
  const withWalletEvents = key !== undefined && wallet !== undefined;
  let backoffMs = MIN_BACKOFF_MS;
  while (!signal.aborted) {
    let end = withWalletEvents ? await connection(options, reader, withWalletEvents) : undefined;
    if (end === undefined || end.kind === "refused") end = await connection(options, reader, false);
    if (end.kind === "hidden") await untilSeen(signal);
    if (signal.aborted || end.kind === "hidden") continue;
    onConnected(false);
    if (end.kind === "lost") backoffMs = MIN_BACKOFF_MS;
    await sleep(Math.max(backoffMs, end.waitMs ?? 0), signal);
    backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS);
  }
}

/** How a connection ended. `refused`: it never opened. `lost`: it broke off. `hidden`: the tab was hidden. */
interface End {
  readonly kind: "refused" | "lost" | "hidden";
  /** The server's Retry-After. */
  readonly waitMs?: number;
}

async function connection(
  { key, wallet = "", signal, onEvent, onConnected }: ListenOptions,
  reader: Reader,
  withWalletEvents: boolean,
): Promise<End> {
  const hidden = new AbortController();
  const silence = new AbortController();
  const stopWatching = whenHidden(() => hidden.abort());
  // The browser often knows earlier that the network is gone.
  const drop = (): void => silence.abort();
  addEventListener("offline", drop);
  let timer: ReturnType<typeof setTimeout> | undefined;
  /** The server sends a heartbeat every 15 s. After a longer silence the network is gone, even if no error says so. */
  const resetIdleTimer = (): void => {
    clearTimeout(timer);
    timer = setTimeout(() => silence.abort(), MAX_SILENCE_MS);
  };
  let hasBegun = false;
  try {
    const lastId = reader.lastId();
    const response = await fetch(
      withWalletEvents ? `/api/wallet/events?wallet=${encodeURIComponent(wallet)}` : "/api/v1/events",
      {
        headers: { ...(withWalletEvents && key && { "x-api-key": key }), ...(lastId && { "last-event-id": lastId }) },
        signal: AbortSignal.any([signal, hidden.signal, silence.signal]),
      },
    );
    if (!response.ok || !response.body)
      return { kind: "refused", waitMs: 1000 * Number(response.headers.get("retry-after") ?? 0) };
    hasBegun = true;
    onConnected(true);
    resetIdleTimer();
    for await (const chunk of chunksOf(response.body.pipeThrough(new TextDecoderStream() as never) as never)) {
      resetIdleTimer();
      for (const event of reader.take(chunk)) onEvent(event);
    }
  } catch {
    // The node is unreachable, or the tab was hidden.
  } finally {
    clearTimeout(timer);
    stopWatching();
    removeEventListener("offline", drop);
  }
  return { kind: hidden.signal.aborted ? "hidden" : hasBegun ? "lost" : "refused" };
}

const MAX_SILENCE_MS = 40_000;
const MIN_BACKOFF_MS = 1000;
const MAX_BACKOFF_MS = 10_000;

/** Reads a stream chunk by chunk. Not every browser can iterate over streams. */
async function* chunksOf(stream: ReadableStream<string>): AsyncGenerator<string> {
  const reader = stream.getReader();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    yield value;
  }
}

const sleep = (ms: number, signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    signal.addEventListener("abort", () => {
      clearTimeout(timer);
      resolve();
    });
  });
