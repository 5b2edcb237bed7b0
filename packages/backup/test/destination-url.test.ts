import { homedir } from "node:os";
import { testSeed } from "@coracle/testing";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { parseDestination } from "../src/destination/url.ts";

it("reads folders and buckets", () => {
  expect(parseDestination("/mnt/100% #1/")).toMatchObject({ url: "file:///mnt/100%25%20%231", path: "/mnt/100% #1" });
  expect(parseDestination("~/backups")).toMatchObject({ path: `${homedir()}/backups` });
  expect(parseDestination("file:///mnt/my backups\r\n")).toMatchObject({ kind: "folder", path: "/mnt/my backups" });
  expect(parseDestination("s3://shop")).toMatchObject({ bucket: "shop", prefix: "" });
  expect(parseDestination("s3://shop/a//b?endpoint=http://s3.example:9000&region=eu&path-style=false")).toMatchObject({
    prefix: "a/b/",
    endpoint: "http://s3.example:9000",
    region: "eu",
    isPathStyle: false,
  });
});

it.each([
  ["s3:/shop", "not a URL"],
  [" ", "not a URL"],
  ["file://backups", "three slashes"],
  ["file:///a#1", "%23"],
  ["gs://shop", "not supported"],
  ["s3://host:9000/shop", "no valid bucket name"],
  ["s3://shop?endpoint=host:9000", "https://"],
  ["s3://shop?sse=kms", "one of AES256, aws:kms"],
  ["s3://shop?sse=AES256&sse-kms-key-id=a", "goes with sse=aws:kms"],
  ["s3://shop?key=hunter2", "unknown parameter key"],
  ["s3://me:hunter2@shop", "has credentials"],
  ["s3://shop?endpoint=https://me:hunter2@host", "has credentials"],
])("refuses %s, and shows no secret", (url, cause) => {
  expect(() => parseDestination(url)).toThrow(cause);
  expect(() => parseDestination(url)).not.toThrow("hunter2");
});

it("throws only its own errors", async () => {
  const piece = fc.oneof(fc.constantFrom("%2F", "%ff", "/", "?endpoint=", "@", ":"), fc.string({ maxLength: 3 }));
  const property = fc.property(fc.constantFrom("file:///", "s3://shop/", "s3://"), fc.array(piece), (start, rest) => {
    try {
      parseDestination(start + rest.join(""));
    } catch (error) {
      expect(error).toMatchObject({ code: "bad-setting" });
    }
  });
  await fc.assert(property, { seed: testSeed, numRuns: 500 });
});
