/** Makes certificates with openssl. Each is `NAME.crt` in a folder, with its key in `NAME.key`. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";

export interface CertificateOptions {
  /** The name of the CA in the same folder. Default: the certificate is that of a new CA. */
  readonly by?: string;
  /** Such as `DNS:example.com,IP:127.0.0.1`. */
  readonly altNames?: string;
  /** Such as `serverAuth`. Default: any. */
  readonly usage?: string;
  /** Default: 2. */
  readonly days?: number;
}

export function makeCertificate(dir: string, name: string, options: CertificateOptions = {}) {
  const { by, altNames, usage, days = 2 } = options;
  const extensions = [
    by && "basicConstraints=CA:FALSE",
    altNames && `subjectAltName=${altNames}`,
    usage && `extendedKeyUsage=${usage}`,
  ];
  const args = [
    ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", String(days)],
    ...["-subj", `/CN=${name}`, "-keyout", `${name}.key`, "-out", `${name}.crt`],
    ...(by ? ["-CA", `${by}.crt`, "-CAkey", `${by}.key`] : []),
    ...extensions.flatMap((extension) => (extension ? ["-addext", extension] : [])),
  ];
  execFileSync("openssl", args, { cwd: dir, stdio: "ignore" });
  return { certFile: join(dir, `${name}.crt`), keyFile: join(dir, `${name}.key`) };
}
