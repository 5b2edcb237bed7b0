/** A React hook that fetches data from the node's REST API, and caches the responses for this tab. */
import { useCallback, useEffect, useState } from "react";
import { ApiError, changesMade, request } from "./client.ts";
import { useLive } from "./live.tsx";

export interface Loaded<T> {
  /** The last answer. It stays while a newer one is being loaded. */
  readonly data: T | undefined;
  /** Whether it was kept from an earlier visit, and is being loaded again. */
  readonly isKept: boolean;
  readonly error: unknown;
  reload(): void;
}

interface Answer {
  readonly data: unknown;
  readonly version: unknown;
  readonly changes: number;
  readonly at: number;
}

/** Answers of this tab, so that going back asks nothing again. They are lost with the page. */
const answers = new Map<string, Answer>();
const MAX_ANSWERS = 100;
const FRESH_MS = 60_000;
const RETRY_MS = 5000;

function keep(name: string, answer: Answer): void {
  answers.delete(name);
  answers.set(name, answer);
  if (answers.size > MAX_ANSWERS) answers.delete(answers.keys().next().value ?? "");
}

/**
 * Loads `path` from the API, and again when the path, the key or `version` changes. Loads nothing if the path is
 * undefined.
 */
export function useData<T>(
  path: string | undefined,
  options: { readonly key?: string | undefined; readonly version?: unknown } = {},
): Loaded<T> {
  const { key, version } = options;
  const { isReady } = useLive();
  const [state, setState] = useState<{ readonly path?: string; readonly data?: T; readonly error?: unknown }>({});
  const [turn, setTurn] = useState(0);
  const name = `${key ?? ""} ${path}`;
  useEffect(() => {
    if (path === undefined || !isReady) return;
    const known = answers.get(name);
    const isFresh = known?.version === version && known?.changes === changesMade() && Date.now() - known.at < FRESH_MS;
    if (turn === 0 && known && isFresh) {
      setState({ path, data: known.data as T });
      return;
    }
    const abort = new AbortController();
    const changes = changesMade();
    request<T>(path, { key, signal: abort.signal }).then(
      (data) => {
        keep(name, { data, version, changes, at: Date.now() });
        setState({ path, data });
      },
      (error) => {
        if (!abort.signal.aborted) setState((now) => ({ path, error, ...(now.path === path && { data: now.data }) }));
      },
    );
    return () => abort.abort();
  }, [path, key, name, version, turn, isReady]);
  // A node that is only restarting needs no click to be asked again.
  const { error: failure } = state;
  useEffect(() => {
    if (!(failure instanceof ApiError) || ![0, 429, 503].includes(failure.status)) return;
    const timer = setTimeout(
      () => setTurn((now) => now + 1),
      Math.max(RETRY_MS, 1000 * (failure.retryAfterSeconds ?? 0)),
    );
    return () => clearTimeout(timer);
  }, [failure]);
  const reload = useCallback(() => setTurn((now) => now + 1), []);
  // Don't show data or errors of the previous path. Show what is known of this one at once.
  const known = answers.get(name)?.data as T | undefined;
  const isLoaded = state.path === path;
  const { data = known, error } = isLoaded ? state : {};
  return { data, isKept: !isLoaded, error, reload };
}
