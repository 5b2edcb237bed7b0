/** Copies stores by way of a file in etcd's format. */
import { buffer } from "node:stream/consumers";
import { crc32 } from "node:zlib";
import { partsOf } from "../../src/cli/backup-file.ts";
import { etcdContent } from "../../src/etcd-file/read.ts";
import { etcdFile } from "../../src/etcd-file/write.ts";
import type { Kv } from "../../src/kv/types.ts";
import type { Draft } from "../../src/proto/message.ts";
import type { BackupPart } from "../../src/store/backup-restore.ts";
import type { Store } from "../../src/store/types.ts";
import { opened } from "../bolt/tree.ts";

/** Parts are small, so that there are several. */
const partBytes = 1000;

export async function partsThroughFile(store: Store): Promise<Buffer[]> {
  const file = await buffer(etcdFile(store.capture()));
  return partsFrom(
    (async function* () {
      yield* etcdContent(opened(file));
    })(),
  );
}

async function partsFrom(content: AsyncIterable<Draft<BackupPart>>): Promise<Buffer[]> {
  const parts: Buffer[] = [];
  for await (const part of partsOf(content, partBytes)) parts.push(part);
  return parts;
}

export const sumOf = (parts: readonly Uint8Array[]): number => parts.reduce((sum, part) => crc32(part, sum), 0);

/** What `whitewater snapshot restore` does. */
export async function restoreInto(kv: Kv, content: AsyncIterable<Draft<BackupPart>>, isFirst = false) {
  const parts = await partsFrom(content);
  const id = await kv.restores.begin(undefined, true);
  for (const [number, body] of parts.entries()) await kv.restores.add({ id, number, body });
  return kv.restores.finish({ id, parts: parts.length, sum: sumOf(parts), isFirst });
}
