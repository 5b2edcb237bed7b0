import { FolderDestination } from "./folder.ts";
import type { Destination, DestinationOptions } from "./types.ts";
import { parseDestination } from "./url.ts";

/** Rejects with `bad-setting` for an invalid URL. Whether the destination works shows only at the first call. */
export async function openDestination(url: string, options: DestinationOptions = {}): Promise<Destination> {
  const address = parseDestination(url);
  if (address.kind === "folder") return new FolderDestination(address);
  // The AWS SDK is large, so only users of a bucket load it.
  const { openBucket } = await import("./bucket.ts");
  return openBucket(address, options);
}
