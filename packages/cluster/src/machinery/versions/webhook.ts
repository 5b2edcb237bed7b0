/** Calls the conversion webhook of a CustomResourceDefinition, which converts objects between its versions. */

import { randomUUID } from "node:crypto";
import { items as listOf } from "../defaulting.ts";
import { StatusError } from "../errors.ts";
import { apiVersionOf, qualifiedKind, type ResourceInfo } from "../resources/resource-info.ts";
import type { Storage } from "../storage/storage.ts";
import type { ApiObject, StoredObject } from "../types.ts";
import { callWebhook } from "../webhooks/call.ts";
import { destinationOf } from "../webhooks/destination.ts";

/** As in Kubernetes. */
const TIMEOUT_SECONDS = 30;
const reviewVersions = ["v1", "v1beta1"];

/** The size of one batch of objects; responses are limited to 3 MiB. A larger object is sent by itself. */
const MAX_BATCH_BYTES = 1 << 20;

export async function convertByWebhook(
  storage: Storage,
  resource: ResourceInfo,
  objects: readonly StoredObject[],
): Promise<readonly StoredObject[]> {
  const converted: (readonly StoredObject[])[] = [];
  for (const batch of batchesOf(storage, objects)) converted.push(await convertBatch(storage, resource, batch));
  return converted.flat();
}

function batchesOf(storage: Storage, objects: readonly StoredObject[]): readonly (readonly StoredObject[])[] {
  const batches: StoredObject[][] = [];
  let sizeBytes = Number.POSITIVE_INFINITY;
  for (const object of objects) {
    const bytes = storage.json(object).length;
    sizeBytes += bytes;
    if (sizeBytes > MAX_BATCH_BYTES) {
      batches.push([]);
      sizeBytes = bytes;
    }
    batches.at(-1)?.push(object);
  }
  return batches;
}

async function convertBatch(
  storage: Storage,
  resource: ResourceInfo,
  objects: readonly StoredObject[],
): Promise<readonly StoredObject[]> {
  const uid = randomUUID();
  const { clientConfig, conversionReviewVersions } = resource.converter ?? {};
  const version = listOf(conversionReviewVersions).find((each) => reviewVersions.includes(String(each))) ?? "v1";
  const review = {
    kind: "ConversionReview",
    apiVersion: `apiextensions.k8s.io/${version}`,
    request: { uid, desiredAPIVersion: apiVersionOf(resource), objects },
  };
  try {
    const { response = {} } = await callWebhook(destinationOf(storage, clientConfig ?? {}, TIMEOUT_SECONDS), review);
    const { result = {}, convertedObjects } = response as ApiObject;
    if (response.uid !== uid) throw conversionError(resource, "the answer has the uid of another request");
    if (result.status !== "Success") throw conversionError(resource, result.message ?? "the webhook gives no reason");
    const converted = listOf(convertedObjects);
    if (converted.length !== objects.length)
      throw conversionError(resource, `webhook returned ${converted.length} objects, expected ${objects.length}`);
    return objects.map((object, index) => withOriginalMetadata(resource, object, converted[index] as ApiObject));
  } catch (error) {
    if (error instanceof ConversionError) throw error;
    throw conversionError(resource, (error as Error).message);
  }
}

/** A webhook may only change the labels and annotations of the metadata. */
function withOriginalMetadata(resource: ResourceInfo, object: StoredObject, converted: ApiObject): StoredObject {
  if (converted.apiVersion !== apiVersionOf(resource))
    throw conversionError(resource, `the webhook returned an object of ${converted.apiVersion}`);
  const { labels: _, annotations: __, ...kept } = object.metadata;
  const { labels, annotations } = converted.metadata ?? {};
  const metadata = { ...kept, ...(labels && { labels }), ...(annotations && { annotations }) };
  return { ...converted, kind: object.kind, metadata } as StoredObject;
}

class ConversionError extends StatusError {}

const conversionError = (resource: ResourceInfo, why: string): ConversionError =>
  new ConversionError("InternalError", `conversion webhook for ${qualifiedKind(resource)} failed: ${why}`);
