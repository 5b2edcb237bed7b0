import { once } from "node:events";
import { createServer } from "node:https";
import { networkInterfaces } from "node:os";
import { expect, it } from "vitest";
import { issueAuthority, issueServingCertificate } from "../../src/apiserver/pki/issue.ts";
import { askWebhook } from "../../src/machinery/webhooks/call.ts";

const hasIPv6 = Object.values(networkInterfaces()).some((each) => each?.some(({ address }) => address === "::1"));

it.runIf(hasIPv6)(
  "a webhook URL with an IPv6 address is reached, and the certificate is checked for that address",
  async () => {
    const authority = issueAuthority();
    const { certificatePem: cert, keyPem: key } = issueServingCertificate(authority, ["127.0.0.1"]);
    const server = createServer({ cert, key }).listen(0, "::1");
    await once(server, "listening");
    const url = new URL(`https://[::1]:${server.address().port}/`);
    const asked = askWebhook({ url, ca: authority.certificatePem, timeoutMs: 30_000 }, {});
    await expect(asked).rejects.toThrow(/::1 is not in the cert's list: 127\.0\.0\.1/);
    server.close();
  },
);
