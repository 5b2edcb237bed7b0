import { once } from "node:events";
import { createServer } from "node:https";
import { networkInterfaces } from "node:os";
import { expect, it, onTestFinished } from "vitest";
import { issueAuthority, issueServingCertificate } from "../../src/apiserver/pki/issue.ts";
import { callWebhook } from "../../src/machinery/webhooks/call.ts";
import { configMap, openTestRegistry } from "./support.ts";

const hasIPv6 = Object.values(networkInterfaces()).some((each) => each?.some(({ address }) => address === "::1"));

it.runIf(hasIPv6)(
  "a webhook URL with an IPv6 address is reached, and the certificate is checked for that address",
  async () => {
    const authority = issueAuthority();
    const { certificatePem: cert, keyPem: key } = issueServingCertificate(authority, ["127.0.0.1"]);
    const server = createServer({ cert, key }).listen(0, "::1");
    await once(server, "listening");
    const url = new URL(`https://[::1]:${server.address().port}/`);
    const asked = callWebhook({ url, ca: authority.certificatePem, timeoutMs: 30_000 }, {});
    await expect(asked).rejects.toThrow(/::1 is not in the cert's list: 127\.0\.0\.1/);
    server.close();
  },
);

it.each([
  ["Ignore", "stored"],
  ["Fail", "webhook response was absent"],
])("a webhook's invalid response follows the failurePolicy %s", async (failurePolicy, expected) => {
  const authority = issueAuthority();
  const { certificatePem: cert, keyPem: key } = issueServingCertificate(authority, ["127.0.0.1"]);
  const server = createServer({ cert, key }, (request, response) =>
    request.resume().on("end", () => response.end("{}")),
  );
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const hook = {
    name: "hook.example.com",
    failurePolicy,
    sideEffects: "None",
    admissionReviewVersions: ["v1"],
    clientConfig: { url: `https://127.0.0.1:${server.address().port}/`, caBundle: btoa(authority.certificatePem) },
    rules: [{ apiGroups: [""], apiVersions: ["v1"], resources: ["configmaps"], operations: ["CREATE"] }],
  };
  const registry = await openTestRegistry();
  await registry.create("validatingwebhookconfigurations.admissionregistration.k8s.io", {
    metadata: { name: "hook" },
    webhooks: [hook],
  });
  expect(await registry.create("configmaps", configMap("a")).then(() => "stored", String)).toContain(expected);
});
