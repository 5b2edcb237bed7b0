/** Makes the certificates of a CA and of members on loopback, by openssl. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { makeCertificate } from "@coracle/testing";

const curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
const openssl = (cwd: string, ...args: string[]) => execFileSync("openssl", args, { cwd, stdio: "ignore" });

/** Returns the settings with which members use the files in `dir`. */
export function makeCertificates(dir: string) {
  makeCertificate(dir, "ca");
  const member = ["-keyout", "member.key", "-out", "member.csr", "-subj", "/CN=member"];
  openssl(dir, "req", ...curve, ...member, "-addext", "subjectAltName=IP:127.0.0.1");
  renewCertificate(dir);
  return {
    TLS_CERT_FILE: join(dir, "member.crt"),
    TLS_KEY_FILE: join(dir, "member.key"),
    TLS_CA_FILE: join(dir, "ca.crt"),
  };
}

/** Issues another certificate for the same key. */
export function renewCertificate(dir: string): void {
  const by = ["-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial", "-copy_extensions", "copy", "-days", "2"];
  openssl(dir, "x509", "-req", "-in", "member.csr", ...by, "-out", "member.crt");
}

/** Issues a certificate of the same CA, such as another service has. Returns its files. */
export function makeOther(dir: string, name: string, altNames: string) {
  const { certFile, keyFile } = makeCertificate(dir, name, { by: "ca", altNames });
  return { cert: certFile, key: keyFile };
}
