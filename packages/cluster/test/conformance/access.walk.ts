/** Service accounts, certificates and reviews. */
import { createPublicKey, type JsonWebKey, verify } from "node:crypto";
import { eventually } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { ApiObject } from "../../src/machinery/types.ts";
import { update, walkKind } from "./lifecycle.ts";
import { core, hasEnded, podSpec, script } from "./objects.ts";
import { call, gone, hasContainers, must, namespace, unique, useServer, waitFor, watch } from "./server.ts";

useServer();

const tokenFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

/** Runs a pod to its end, and returns what it printed. */
async function output(space: string, spec: ApiObject): Promise<string> {
  const path = `${core(space, "pods")}/${unique("reader")}`;
  await must("POST", core(space, "pods"), { metadata: { name: path.split("/").at(-1) }, spec });
  const { status } = await waitFor(path, hasEnded);
  const { text } = await call("GET", `${path}/log`);
  expect(status.phase, text).toBe("Succeeded");
  return text;
}

const requestToken = async (space: string, name = "default", spec: ApiObject = {}): Promise<string> =>
  (await must("POST", `${core(space, "serviceaccounts")}/${name}/token`, { spec })).status.token;

describe("service accounts", () => {
  it.skipIf(!hasContainers)("Service Account Tokens Must AutoMount", async () => {
    const space = await namespace();
    const text = await output(
      space,
      script(`cat ${tokenFolder}/token ${tokenFolder}/namespace; cat ${tokenFolder}/ca.crt`),
    );
    expect(text).toMatch(new RegExp(`^[\\w-]+\\.[\\w-]+\\.[\\w-]+${space}-----BEGIN CERTIFICATE-----`));
  });
  it("Service account tokens auto mount optionally", async () => {
    const space = await namespace();
    const accounts = { default: undefined, mount: true, nomount: false };
    for (const [name, automountServiceAccountToken] of Object.entries(accounts).slice(1))
      await must("POST", core(space, "serviceaccounts"), { metadata: { name }, automountServiceAccountToken });
    for (const [serviceAccountName, ofAccount] of Object.entries(accounts))
      for (const ofPod of [undefined, true, false]) {
        const spec = podSpec(
          {},
          { serviceAccountName, ...(ofPod !== undefined && { automountServiceAccountToken: ofPod }) },
        );
        const pod = await must("POST", core(space, "pods"), { metadata: { name: unique("p") }, spec });
        const mounts = pod.spec.containers[0].volumeMounts ?? [];
        const isMounted = mounts.some(({ mountPath }: ApiObject) => mountPath === tokenFolder);
        expect(isMounted, `${serviceAccountName}, ${ofPod}`).toBe(ofPod ?? ofAccount ?? true);
      }
  });
  it.skipIf(!hasContainers)(
    "TokenRequestProjection should mount a projected volume with token using TokenRequest API.",
    async () => {
      const space = await namespace();
      const serviceAccountToken = { path: "token", expirationSeconds: 3600, audience: "walk" };
      const spec = script("cat $FILE", { volumes: [{ name: "t", projected: { sources: [{ serviceAccountToken }] } }] });
      Object.assign(spec.containers[0], {
        env: [{ name: "FILE", value: "/tokens/token" }],
        volumeMounts: [{ name: "t", mountPath: "/tokens" }],
      });
      const [, claims = ""] = (await output(space, spec)).split(".");
      expect(JSON.parse(Buffer.from(claims, "base64url").toString()).aud).toEqual(["walk"]);
    },
  );
  it("ServiceAccount, create and review token", async () => {
    const space = await namespace();
    const token = await requestToken(space);
    const review = { apiVersion: "authentication.k8s.io/v1", kind: "TokenReview", spec: { token } };
    const { status } = await must("POST", "/apis/authentication.k8s.io/v1/tokenreviews", review);
    expect(status).toMatchObject({ authenticated: true, user: { username: `system:serviceaccount:${space}:default` } });
    expect(status.error).toBeUndefined();
  });
  it("OIDC Discovery (ServiceAccountIssuerDiscovery)", async () => {
    const token = await requestToken(await namespace());
    const { issuer, jwks_uri: address } = await must("GET", "/.well-known/openid-configuration", undefined, { token });
    const { text } = await call("GET", new URL(address).pathname, undefined, { token });
    const [header = "", claims = "", signature = ""] = token.split(".");
    const read = (part: string) => JSON.parse(Buffer.from(part, "base64url").toString());
    expect(read(claims).iss).toBe(issuer);
    const { alg, kid } = read(header);
    const jwk = (JSON.parse(text).keys as (JsonWebKey & { kid: string })[]).find((each) => each.kid === kid);
    const key = createPublicKey({ key: jwk as JsonWebKey, format: "jwk" });
    const isRight = verify(
      alg === "ES256" || alg === "RS256" ? "sha256" : null,
      Buffer.from(`${header}.${claims}`),
      alg === "ES256" ? { key, dsaEncoding: "ieee-p1363" } : key,
      Buffer.from(signature, "base64url"),
    );
    expect(isRight).toBe(true);
  });
  it("RootCA ConfigMap test", async () => {
    const path = `${core(await namespace(), "configmaps")}/kube-root-ca.crt`;
    const right = ({ body }: { readonly body: ApiObject }) =>
      body.data?.["ca.crt"]?.includes("BEGIN CERTIFICATE") === true;
    await eventually(() => call("GET", path), right);
    await must("DELETE", path);
    await eventually(() => call("GET", path), right);
    await must("PATCH", path, { data: { "ca.crt": "" } });
    await eventually(() => call("GET", path), right);
  });
  it("ServiceAccount lifecycle test", async () => {
    const space = await namespace();
    const path = core(space, "serviceaccounts");
    const following = await watch(path, "labelSelector=walk%3Dstatic");
    await must("POST", path, { metadata: { name: "walked", labels: { walk: "static" } } });
    await following.next("ADDED");
    await must("PATCH", `${path}/walked`, { automountServiceAccountToken: false });
    const { items } = await must("GET", "/api/v1/serviceaccounts?labelSelector=walk%3Dstatic");
    expect(items[0].automountServiceAccountToken).toBe(false);
    await must("DELETE", `${path}?labelSelector=walk%3Dstatic`);
    await following.next("DELETED");
    following.stop();
  });
  it("ServiceAccount, update a ServiceAccount", async () => {
    const path = core(await namespace(), "serviceaccounts");
    await must("POST", path, { metadata: { name: "walked" } });
    const updated = await update(`${path}/walked`, (account) => {
      account.automountServiceAccountToken = true;
    });
    expect(updated.automountServiceAccountToken).toBe(true);
    await must("DELETE", `${path}/walked`);
    await gone(`${path}/walked`);
  });
  it("SubjectReview, API Operations", async () => {
    const space = await namespace();
    const user = `system:serviceaccount:${space}:default`;
    const resourceAttributes = { namespace: space, resource: "configmaps", verb: "list" };
    const root = "/apis/authorization.k8s.io/v1";
    const reviews = async () => {
      const spec = { resourceAttributes, user };
      const all = await must("POST", `${root}/subjectaccessreviews`, { spec });
      const local = { metadata: { namespace: space }, spec };
      const own = await must("POST", `${root}/namespaces/${space}/localsubjectaccessreviews`, local);
      return [all.status.allowed, own.status.allowed];
    };
    const mayList = async () =>
      (await call("GET", core(space, "configmaps"), undefined, { headers: { "impersonate-user": user } })).status ===
      200;
    expect([...(await reviews()), await mayList()]).toEqual([false, false, false]);
    const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${space}/rolebindings`;
    const roleRef = { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "view" };
    const subjects = [{ kind: "ServiceAccount", name: "default", namespace: space }];
    await must("POST", rbac, { metadata: { name: "view" }, roleRef, subjects });
    await eventually(mayList, (may) => may);
    expect(await reviews()).toEqual([true, true]);
  });
});

describe("certificates", () => {
  /** Made by `openssl req -new`. */
  const request = `-----BEGIN CERTIFICATE REQUEST-----
MIHaMIGAAgEAMB4xDTALBgNVBAoMBGRldnMxDTALBgNVBAMMBGphbmUwWTATBgcq
hkjOPQIBBggqhkjOPQMBBwNCAASh3yojOEGAlNA1efufwu6uAmKbzv+bqIrqf2er
SqLXJ8m3m0YI2pvM0NgybwSIxcC9JHGBu7ninSfAQm4jEQx9oAAwCgYIKoZIzj0E
AwIDSQAwRgIhAOM6ya8gQ4TLCu75nczHXIdIOnwADs/1YHIOZsZ1poKgAiEA9TlQ
jd9z3A+tcNTc3fqVJOHcgSruP7SMnlOE7c8fa10=
-----END CERTIFICATE REQUEST-----`;
  const spec = {
    request: Buffer.from(request).toString("base64"),
    signerName: "example.com/walk",
    usages: ["client auth"],
  };
  const root = "/apis/certificates.k8s.io/v1/certificatesigningrequests";

  it("CertificateSigningRequest API", async () => {
    await walkKind({
      groupVersion: "certificates.k8s.io/v1",
      plural: "certificatesigningrequests",
      fields: () => ({ spec }),
      subresources: ["approval", "status"],
    });
    const name = unique("csr");
    await must("POST", root, { metadata: { name }, spec });
    const approval = `${root}/${name}/approval`;
    expect((await must("GET", approval)).spec.signerName).toBe(spec.signerName);
    const approved = { type: "Approved", status: "True", reason: "Walk", message: "Approved by the walk" };
    await must("PATCH", approval, {
      metadata: { annotations: { patchedapproval: "true" } },
      status: { conditions: [approved] },
    });
    const extra = { type: "Walked", status: "True", reason: "Walk", message: "Seen" };
    const updated = await update(`${root}/${name}`, ({ status }) => status.conditions.push(extra), "/status");
    expect(updated.status.conditions).toHaveLength(2);
    await must("DELETE", `${root}/${name}`);
  });
});
