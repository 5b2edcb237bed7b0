/** A webhook for the walk: an HTTPS server in this process that judges AdmissionReviews. */
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { text as textOf } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll } from "vitest";
import { issueAuthority, issueServingCertificate } from "../../src/apiserver/pki/issue.ts";
import type { ApiObject } from "../../src/machinery/types.ts";

/** What a path answers to a request: a refusal, a JSON patch, or nothing to agree. */
type Judge = (request: ApiObject) => { readonly refusal?: string; readonly patch?: readonly ApiObject[] };

const hasKey = (object: ApiObject | null, key: string, value: string) => object?.data?.[key] === value;

const judges: Readonly<Record<string, Judge>> = {
  "/deny": () => ({ refusal: "denied by the walk" }),
  "/deny-marked": ({ object, operation }) =>
    hasKey(object, "webhook-e2e-test", "webhook-disallow")
      ? { refusal: `the data contains an unwanted key: ${operation}` }
      : {},
  "/agree": () => ({}),
  "/slow": () => ({}),
  "/start": ({ object }) =>
    hasKey(object, "mutation-start", "yes")
      ? { patch: [{ op: "add", path: "/data/mutation-stage-1", value: "yes" }] }
      : {},
  "/second": ({ object }) =>
    hasKey(object, "mutation-stage-1", "yes")
      ? { patch: [{ op: "add", path: "/data/mutation-stage-2", value: "yes" }] }
      : {},
  "/init-container": () => ({
    patch: [
      { op: "add", path: "/spec/initContainers", value: [{ name: "added", image: "busybox", command: ["true"] }] },
    ],
  }),
  "/label": ({ object }) => ({
    patch: [{ op: "add", path: "/metadata/labels", value: { ...object.metadata.labels, hooked: "yes" } }],
  }),
};

const slowMs = 3000;

/** In v1, custom resources have one field `hostPort`; in v2, there are two. */
function converted(object: ApiObject, apiVersion: string): ApiObject {
  const { hostPort, host, port, ...rest } = object;
  if (apiVersion === object.apiVersion) return object;
  if (apiVersion.endsWith("/v1")) return { ...rest, apiVersion, hostPort: `${host}:${port}` };
  const [name, number] = String(hostPort).split(":");
  return { ...rest, apiVersion, host: name, port: number };
}

/** Returns a function that makes the client configuration for a path. */
export function useHooks(): (path: string) => ApiObject {
  const authority = issueAuthority();
  const { certificatePem: cert, keyPem: key } = issueServingCertificate(authority, ["127.0.0.1", "localhost"]);
  const server = createServer({ cert, key }, async (request, response) => {
    const text = await textOf(request);
    const { pathname } = new URL(request.url ?? "/", "https://localhost");
    if (pathname === "/slow") await delay(slowMs);
    const review = JSON.parse(text);
    if (review.kind === "ConversionReview") {
      const { uid, objects, desiredAPIVersion } = review.request;
      const convertedObjects = objects.map((object: ApiObject) => converted(object, desiredAPIVersion));
      response.setHeader("content-type", "application/json");
      response.end(JSON.stringify({ ...review, response: { uid, result: { status: "Success" }, convertedObjects } }));
      return;
    }
    const { refusal, patch } = judges[pathname]?.(review.request) ?? { refusal: `no judge at ${pathname}` };
    response.setHeader("content-type", "application/json");
    response.end(
      JSON.stringify({
        apiVersion: review.apiVersion,
        kind: "AdmissionReview",
        response: {
          uid: review.request.uid,
          allowed: refusal === undefined,
          ...(refusal && { status: { message: refusal, code: 403 } }),
          ...(patch && { patchType: "JSONPatch", patch: Buffer.from(JSON.stringify(patch)).toString("base64") }),
        },
      }),
    );
  });
  beforeAll(() => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve)));
  afterAll(() => void server.close());
  return (path) => ({
    url: `https://127.0.0.1:${(server.address() as AddressInfo).port}${path}`,
    caBundle: Buffer.from(authority.certificatePem).toString("base64"),
  });
}
