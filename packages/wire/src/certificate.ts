/**
 * Makes a self-signed certificate, because TLS can't do without one. It doesn't say who its owner is, so it never needs
 * to be renewed: it is always valid, whatever the clocks say. RFC 5280, and RFC 8410 for the key.
 */
import { generateKeyPairSync, sign } from "node:crypto";
import * as der from "@coracle/base/der";

const GENERALIZED_TIME = 0x18;
const ED25519 = der.sequence(der.oid("1.3.101.112"));
const NAME = der.sequence(der.set(der.sequence(der.oid("2.5.4.3"), der.utf8("member"))));
/** The end date is the one that RFC 5280 defines for "never". */
const UNLIMITED_VALIDITY = der.sequence(
  der.utcTime(new Date(0)),
  der.tagged(GENERALIZED_TIME, Buffer.from("99991231235959Z")),
);

/** Returns certificate and key in PEM. */
export function makeCertificate(): { readonly cert: string; readonly key: string } {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const serial = der.integer(Buffer.of(1));
  const subject = [NAME, publicKey.export({ type: "spki", format: "der" })];
  const content = der.sequence(serial, ED25519, NAME, UNLIMITED_VALIDITY, ...subject);
  const signature = der.bits(sign(null, content, privateKey));
  const base64 = der.sequence(content, ED25519, signature).toString("base64");
  const lines = base64.match(/.{1,64}/g) ?? [];
  return {
    cert: ["-----BEGIN CERTIFICATE-----", ...lines, "-----END CERTIFICATE-----", ""].join("\n"),
    key: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}
