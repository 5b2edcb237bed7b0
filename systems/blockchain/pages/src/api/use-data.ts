/** A React hook that fetches data from the node's REST API, and caches the responses for this tab. */
import { useCallback, useEffect, useState } from "react";
import { ApiError, changesMade, request } from "./client.ts";
import { useLive } from "./live.tsx";

export interface Loaded<T> {
  /** The last answer. It stays while a newer one is being loaded. */
  readonly data: T | undefined;
  /** True until the first answer for this path. Meanwhile `data` is what an earlier visit has cached, if anything. */
  readonly isLoading: boolean;
  /** How many reloads came before the request that `data` answers. It tells a reload's answer from earlier ones. */
  readonly reloads: number;
  readonly error: unknown;
  reload(): void;
}

interface Answer {
  readonly data: unknown;
  readonly version: unknown;
  readonly changes: number;
  readonly at: number;
}

/** This tab's response cache, least recently stored first, so that going back fetches nothing again. */
const answers = new Map<string, Answer>();
const MAX_ANSWERS = 100;
const FRESH_MS = 60_000;
const RETRY_MS = 5000;

interface State<T> {
  readonly path?: string;
  readonly data?: T;
  readonly reloads?: number;
  readonly error?: unknown;
}

function cache(name: string, answer: Answer): void {
  answers.delete(name);
  answers.set(name, answer);
  if (answers.size > MAX_ANSWERS) answers.delete(answers.keys().next().value ?? "");
}

/** Fetches `path`, unless it is undefined, and again whenever the path, the API key or `version` changes. */
export function useData<T>(
  path: string | undefined,
  options: { readonly key?: string | undefined; readonly version?: unknown } = {},
): Loaded<T> {
  const { key, version } = options;
  const { isReady } = useLive();
  const [state, setState] = useState<State<T>>({});
  const [reloads, setReloads] = useState(0);
  const reload = useCallback(() => setReloads((now) => now + 1), []);
  const name = `${key ?? ""} ${path}`;
  useEffect(() => {
    if (path === undefined || !isReady) return;
    const known = answers.get(name);
    const isFresh = known?.version === version && known?.changes === changesMade() && Date.now() - known.at < FRESH_MS;
    if (reloads === 0 && known && isFresh) {
      setState({ path, data: known.data as T });
      return;
    }
    const abort = new AbortController();
    const changes = changesMade();
    request<T>(path, { key, signal: abort.signal }).then(
      (data) => {
        cache(name, { data, version, changes, at: Date.now() });
        setState({ path, data, reloads });
      },
      (error) => {
        if (!abort.signal.aborted) setState((now) => ({ ...(now.path === path && now), path, error }));
      },
    );
    return () => abort.abort();
  }, [path, key, name, version, reloads, isReady]);
  // Retry by itself if the node is unreachable (status 0), rate-limiting or busy.
  const { error: failure } = state;
  useEffect(() => {
    if (!(failure instanceof ApiError) || ![0, 429, 503].includes(failure.status)) return;
    const timer = setTimeout(reload, Math.max(RETRY_MS, 1000 * (failure.retryAfterSeconds ?? 0)));
    return () => clearTimeout(timer);
  }, [failure, reload]);
  // Don't show data or errors of the previous path. Show this path's cached data at once.
  const known = answers.get(name)?.data as T | undefined;
  const isLoaded = state.path === path;
  const { data = known, error } = isLoaded ? state : {};
  return { data, isLoading: !isLoaded, reloads: state.reloads ?? 0, error, reload };
}
