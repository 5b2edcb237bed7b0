import { passwordsIn } from "../password-lines.ts";
import { SECRET_FILES } from "../tls/policy.ts";
import type { Target } from "./client.ts";

/** The password and the TLS files from a store's Secrets, for tools that may read them. */
export async function credentialsFrom(
  readSecret: (name: string, key: string) => Promise<string | undefined>,
): Promise<Pick<Target, "password" | "tls">> {
  const [password] = passwordsIn(await readSecret("kvstore-auth", "password"));
  const read = (file: keyof typeof SECRET_FILES) => readSecret("kvstore-tls", SECRET_FILES[file]);
  const cert = await read("cert");
  const tls = cert === undefined ? undefined : { members: { cert, key: await read("key"), ca: await read("ca") } };
  return { password, tls };
}
