/**
 * Reuses the sections of INFO that look at every client or ask the kernel. ioredis sends INFO whenever it connects, so a
 * storm of connections would cost the square of their number.
 */
import type { ServerContext } from "../session/context.ts";

const COSTLY_SECTIONS = new Set(["clients", "memory", "cpu"]);
const MANY_CLIENTS = 256;
const MAX_AGE_MS = 1000;

const CACHES = new WeakMap<object, Map<string, { readonly text: string; readonly at: number }>>();

export function cachedSection(server: Pick<ServerContext, "sessions">, name: string, render: () => string): string {
  if (!COSTLY_SECTIONS.has(name)) return render();
  const [cache, at] = [CACHES.get(server), performance.now()];
  const known = cache?.get(name);
  if (known && at - known.at < MAX_AGE_MS) return known.text;
  const text = render();
  if (server.sessions().length >= MANY_CLIENTS) CACHES.set(server, new Map(cache).set(name, { text, at }));
  return text;
}
