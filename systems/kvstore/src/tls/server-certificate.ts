/**
 * The certificate that the server presents to clients. It reloads the files when they change, and keeps the last good
 * ones for as long as the new ones are broken or gone. So once there is TLS, it stays until the process ends.
 */
import { existsSync } from "node:fs";
import type { Logger } from "@coracle/pod";
import { checkTlsCredentials, followTlsFiles, readTlsFiles, type TlsCredentials } from "@coracle/pod/tls-files";
import { KvStoreError, messageOf } from "../errors.ts";
import type { TlsPolicy } from "./policy.ts";

type Validity = ReturnType<typeof checkTlsCredentials>;

export class ServerCertificate {
  readonly policy: TlsPolicy;
  readonly stop: () => void;
  /** Undefined while the optional folder has been empty. */
  credentials: TlsCredentials | undefined;
  /** Why the present files are not used. */
  problem: string | undefined;
  readonly #logger: Pick<Logger, "info" | "warn">;
  #valid: Validity | undefined;

  /** Throws `bad-config` if the files can't be used, so that a member never starts without the TLS that it should have. */
  constructor(policy: TlsPolicy, logger: Pick<Logger, "info" | "warn">, intervalMs?: number) {
    this.policy = policy;
    this.#logger = logger;
    if (this.#isDirEmpty) logger.info("TLS for clients: off until there is a certificate", { dir: policy.optionalDir });
    else this.#load();
    this.stop = followTlsFiles(policy.files, {
      current: this.credentials,
      onRenewed: (renewed, valid) => this.#renew(renewed, valid),
      onProblem: (problem) => this.#reportProblem(problem),
      intervalMs,
    });
  }

  /** When the first certificate of the chain expires, in milliseconds since 1970. */
  get expiresAtMs(): number | undefined {
    return this.#valid?.to;
  }

  get #isDirEmpty(): boolean {
    const { optionalDir, files } = this.policy;
    if (this.credentials || optionalDir === undefined) return false;
    return existsSync(optionalDir) && !existsSync(files.certFile) && !existsSync(files.keyFile);
  }

  #load(): void {
    try {
      const found = readTlsFiles(this.policy.files);
      this.#use(found, checkTlsCredentials(this.policy.files, found));
    } catch (cause) {
      const message = `Not started, since TLS for clients is set up but can't be used. ${messageOf(cause)}`;
      throw new KvStoreError("bad-config", message, { cause });
    }
  }

  #renew(renewed: TlsCredentials, valid: Validity): void {
    if (!isValidNow(valid) && this.#valid && isValidNow(this.#valid))
      throw new KvStoreError("bad-config", `${this.policy.files.certFile} is only valid ${periodOf(valid)}.`);
    this.#use(renewed, valid);
  }

  /** A certificate that has expired is still used, since some clients may accept it, and a member that is down serves none. */
  #use(credentials: TlsCredentials, valid: Validity): void {
    this.credentials = credentials;
    this.#valid = valid;
    const facts = { valid: periodOf(valid), plainClients: this.policy.isRequired ? "refused" : "accepted" };
    if (isValidNow(valid)) this.#logger.info("TLS for clients: the certificate is in use", facts);
    else this.#logger.warn("TLS for clients: the certificate is not valid now, so clients will refuse it", facts);
  }

  #reportProblem(problem: string | undefined): void {
    this.problem = this.#isDirEmpty ? undefined : problem;
    if (this.problem === undefined) return;
    const outcome = this.credentials ? "the former ones stay in use" : "only plain clients can connect";
    this.#logger.warn(`TLS for clients: the new files can't be used; ${outcome}`, { problem });
  }
}

const isValidNow = ({ from, to }: Validity): boolean => from <= Date.now() && Date.now() <= to;

const periodOf = ({ from, to }: Validity): string =>
  `from ${new Date(from).toISOString()} to ${new Date(to).toISOString()}`;
