/** The page's connection to the dashboard server: a stream of state changes, and POST requests. */
import type { Message } from "../../src/dashboard/protocol.ts";

const RETRY_MS = 1_000;
const STORAGE_KEY = "coracle-key";

/**
 * The access token is in the URL that `coracle dashboard` prints, after the `#`. It is kept for this tab only, and
 * removed from the address, so that it does not end up in the browser's history.
 */
export function takeKey(): string {
  const given = location.hash.slice(1);
  if (given) {
    sessionStorage.setItem(STORAGE_KEY, given);
    history.replaceState(null, "", location.pathname + location.search);
  }
  return sessionStorage.getItem(STORAGE_KEY) ?? "";
}

export interface Listener {
  /** The stream begins anew, with everything that is known. */
  readonly begun: () => void;
  readonly message: (message: Message) => void;
  /** Called with the reason. The connection is tried again, unless the server has refused it. */
  readonly lost: (reason: string) => void;
}

export class Connection {
  readonly #key: string;
  readonly #listener: Listener;
  #view = "";
  #stop = new AbortController();

  constructor(key: string, listener: Listener) {
    this.#key = key;
    this.#listener = listener;
    // A hidden page costs nothing. When it is shown again, it gets the newest state.
    document.addEventListener("visibilitychange", () => {
      if (document.hidden) this.#stop.abort();
      else this.open(this.#view);
    });
  }

  /** Shows another group of pods. */
  open(view: string): void {
    this.#view = view;
    this.#stop.abort();
    this.#stop = new AbortController();
    if (!document.hidden) void this.#follow(this.#stop.signal);
  }

  /** Rejects with the server's reason if it refuses. */
  async call(path: string, body: object = {}): Promise<void> {
    const answer = await this.#fetch(path, { method: "POST", body: JSON.stringify(body) });
    if (!answer.ok) throw new Error(await reasonOf(answer));
  }

  #fetch(path: string, options: RequestInit): Promise<Response> {
    return fetch(path, { ...options, headers: { authorization: `Bearer ${this.#key}` } });
  }

  async #follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        const answer = await this.#fetch(`/api/rows?view=${encodeURIComponent(this.#view)}`, { signal });
        if (!answer.ok) return this.#listener.lost(await reasonOf(answer));
        this.#listener.begun();
        for await (const line of linesOf(answer)) this.#listener.message(JSON.parse(line) as Message);
      } catch {
        // The server has ended, or the page has switched to another view.
      }
      if (signal.aborted) return;
      this.#listener.lost("This page has lost its server. If it stays away, coracle dashboard prints a new address.");
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

async function reasonOf(answer: Response): Promise<string> {
  const { message } = (await answer.json().catch(() => ({}))) as { message?: string };
  return message ?? `The server answered ${answer.status}.`;
}

async function* linesOf({ body }: Response): AsyncGenerator<string> {
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  const decoder = new TextDecoder();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (rest + decoder.decode(part.value, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}
