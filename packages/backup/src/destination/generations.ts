/**
 * Google Cloud Storage has generations in the place of S3's versions, under other names, and a time of deletion in the place
 * of a marker. This translates them, once a listing has shown one. Google's header for S3's names would not do: the SDK
 * would still drop the time of deletion. See https://docs.cloud.google.com/storage/docs/xml-api/reference-headers.
 */
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import type { S3Client } from "@aws-sdk/client-s3";

const S3_TAGS = { Generation: "VersionId", NextMarker: "NextKeyMarker", NextGenerationMarker: "NextVersionIdMarker" };
const GOOGLE_PARAMETERS: Readonly<Record<string, string>> = {
  versionId: "generation",
  "key-marker": "marker",
  "version-id-marker": "generation-marker",
};

/** Leaves out what had been deleted or replaced by that time. Patterns are enough, since XML escapes `<` in a key. */
function asVersions(listing: string, timeMs: number): string {
  const wasGone = (version: string) => Date.parse(/<DeletedTime>([^<]*)/.exec(version)?.[1] ?? "") <= timeMs;
  return Object.entries(S3_TAGS).reduce(
    (xml, [from, to]) => xml.replaceAll(`<${from}>`, `<${to}>`).replaceAll(`</${from}>`, `</${to}>`),
    listing.replace(/<Version>.*?<\/Version>/gs, (version) => (wasGone(version) ? "" : version)),
  );
}

/** For a client that reads a bucket as it was at this time. */
export function translateGenerations({ middlewareStack }: S3Client, timeMs: number): void {
  let hasGenerations = false;
  middlewareStack.add(
    (next) => (args) => {
      const request = args.request as { query: Record<string, unknown> };
      const renamed = Object.entries(request.query).map(([name, value]) => [GOOGLE_PARAMETERS[name] ?? name, value]);
      if (hasGenerations) request.query = Object.fromEntries(renamed);
      return next(args);
    },
    { step: "build" },
  );
  middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args);
      if (!("versions" in (args.request as { query: object }).query)) return result;
      const response = result.response as { body: Readable };
      const listing = await text(response.body);
      hasGenerations ||= /<(Generation|NextGenerationMarker)>/.test(listing);
      response.body = Readable.from([Buffer.from(hasGenerations ? asVersions(listing, timeMs) : listing)]);
      return result;
    },
    { step: "deserialize", priority: "low" },
  );
}
