/** In a bucket with versioning, deleting only adds a marker. The data can still be read, and is still paid for. Pure. */
import type { LifecycleRule, ListObjectVersionsOutput, ObjectVersion } from "@aws-sdk/client-s3";

type Entry = ObjectVersion & { readonly isMarker?: true };

const timeOf = ({ LastModified }: Entry): number => LastModified?.getTime() ?? 0;

const byKey = ({ Key: a = "" }: Entry, { Key: b = "" }: Entry): number =>
  Buffer.compare(Buffer.from(a), Buffer.from(b));

/** Times may be whole seconds. Of a key's versions with the same time, the newer one is listed first. */
const isNewer = (entry: Entry, listedBefore: Entry): boolean =>
  entry.IsLatest === true || timeOf(entry) > timeOf(listedBefore);

/**
 * The versions that were current at a time, in the order of their keys. Those of one key may span pages. Keys up to `after`
 * are left out, also if the server has ignored that marker.
 */
export async function* currentAt(
  timeMs: number,
  pages: AsyncIterable<ListObjectVersionsOutput>,
  after = "",
): AsyncGenerator<ObjectVersion> {
  let current: Entry | undefined;
  for await (const { Versions = [], DeleteMarkers = [] } of pages) {
    const entries = [...Versions, ...DeleteMarkers.map((marker): Entry => ({ ...marker, isMarker: true }))];
    for (const entry of entries
      .filter((each) => timeOf(each) <= timeMs && byKey(each, { Key: after }) > 0)
      .sort(byKey)) {
      const isNextKey = entry.Key !== current?.Key;
      if (isNextKey && current && !current.isMarker) yield current;
      if (isNextKey || (current && isNewer(entry, current))) current = entry;
    }
  }
  if (current && !current.isMarker) yield current;
}

/** Whether the rule ends all noncurrent versions below a prefix. Keys are written once, so keeping any keeps all. */
function expiresVersions(rule: LifecycleRule, prefix: string): boolean {
  const { Status, NoncurrentVersionExpiration: expiration, Filter: { And, ...simple } = {} } = rule;
  const filter = { ...simple, ...And };
  const isForSome = filter.Tag?.Key || filter.Tags?.length || filter.ObjectSizeGreaterThan || filter.ObjectSizeLessThan;
  if (Status !== "Enabled" || isForSome || !prefix.startsWith(filter.Prefix ?? rule.Prefix ?? "")) return false;
  return Boolean(expiration?.NoncurrentDays) && !expiration?.NewerNoncurrentVersions;
}

/** `rules` is undefined if they can't be read. */
export function versionsWarning(rules: readonly LifecycleRule[] | undefined, prefix: string): string | undefined {
  if (rules?.some((rule) => expiresVersions(rule, prefix))) return undefined;
  return rules
    ? "Retention frees no space: the bucket keeps deleted objects as versions. Add a lifecycle rule that expires noncurrent versions."
    : "The bucket keeps deleted objects as versions, so retention frees space only if a lifecycle rule expires them. The agent could not check that: it needs s3:GetLifecycleConfiguration.";
}
