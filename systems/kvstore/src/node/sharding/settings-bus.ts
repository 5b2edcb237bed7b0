/** Carries `SettingsCopy` (shards/settings/sync.ts) over the cluster bus. A message is JSON, and then its items' texts. */
import { EMPTY } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import { type Entry, type Item, idOf, type SettingName, type Version } from "../../shards/settings/entry.ts";
import type { Index, SettingsCopy } from "../../shards/settings/sync.ts";
import { ByteReader, sizedLength, writeSized } from "../../store/encoding/bytes.ts";

type Request =
  | { readonly type: "index"; readonly known: readonly string[]; readonly after?: string | undefined }
  | { readonly type: "read"; readonly names: readonly SettingName[] }
  | { readonly type: "merge" };

interface Page {
  readonly digest: string;
  readonly entries: readonly Entry[];
  readonly hasMore: boolean;
}

const MAX_PAGE_BYTES = 256 * 1024;
const ENTRY_BYTES = 100;

function encode(value: unknown, items: readonly Item[] = []): Buffer {
  const head = Buffer.from(JSON.stringify([value, items.map((item) => ({ ...item, text: undefined }))]));
  const parts = [head, ...items.map(({ text }) => text ?? EMPTY)];
  const body = Buffer.alloc(parts.reduce((sum, part) => sum + sizedLength(part), 0));
  parts.reduce((offset, part) => writeSized(body, part, offset), 0);
  return body;
}

function decode<T>(body: Buffer): { readonly value: T; readonly items: readonly Item[] } {
  const reader = new ByteReader(body);
  const [value, versions] = JSON.parse(reader.sized().toString()) as [T, Version[]];
  const items = versions.map((version) => {
    const text = reader.sized();
    return { ...version, text: text.length > 0 ? Buffer.from(text) : undefined };
  });
  return { value, items };
}

export function remoteCopy(storeId: string | undefined, send: (body: Buffer) => Promise<Buffer>): SettingsCopy {
  const ask = async <T>(request: Request, items?: readonly Item[]) =>
    decode<T>(await send(encode({ ...request, storeId }, items)));
  const index = async (known: readonly Index[]): Promise<Index> => {
    let page = (await ask<Page>({ type: "index", known: known.map(({ digest }) => digest) })).value;
    // If the settings change between two pages, the first digest is out of date, so the next pull asks again.
    const { digest } = page;
    const entries = new Map<string, Entry>();
    for (;;) {
      for (const entry of page.entries) entries.set(idOf(entry), entry);
      if (!page.hasMore) return known.find((other) => other.digest === digest) ?? { digest, entries };
      page = (await ask<Page>({ type: "index", known: [], after: idOf(page.entries.at(-1) as Entry) })).value;
    }
  };
  return {
    index,
    read: async (names) => (await ask({ type: "read", names })).items,
    merge: async (items) => (await ask<Version[]>({ type: "merge" }, items)).value,
  };
}

export async function answerRequest(own: SettingsCopy, storeId: string | undefined, body: Buffer): Promise<Buffer> {
  const { value: request, items } = decode<Request & { readonly storeId?: string }>(body);
  if (storeId === undefined || request.storeId !== storeId)
    throw new KvStoreError("refused", "This shard is not a part of that store.");
  if (request.type === "merge") return encode(await own.merge(items));
  if (request.type === "read") return encode(null, await own.read(request.names));
  const { digest, entries } = await own.index([]);
  return encode(pageOf({ digest, entries: request.known.includes(digest) ? new Map() : entries }, request.after));
}

/** An index is in the order of its ids. */
function pageOf({ digest, entries: all }: Index, after = ""): Page {
  const entries: Entry[] = [];
  let sizeBytes = 0;
  for (const [id, entry] of all) {
    if (id <= after) continue;
    if (sizeBytes >= MAX_PAGE_BYTES) return { digest, entries, hasMore: true };
    entries.push(entry);
    sizeBytes += id.length + ENTRY_BYTES;
  }
  return { digest, entries, hasMore: false };
}
