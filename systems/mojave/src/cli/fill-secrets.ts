/** `mojave-sequencer fill-secrets SECRET/KEY...`: gives each key a random value, unless it has one. */
import { randomBytes } from "node:crypto";
import { writeOut } from "@coracle/base/terminal";
import { connectKube } from "@coracle/kube";
import { ensureSecret } from "@coracle/pod";
import { MojaveError } from "../errors.ts";

export async function fillSecrets(keys: readonly string[]): Promise<void> {
  const kube = await connectKube();
  try {
    for (const text of keys) {
      const [name, key] = text.split("/");
      if (!name || !key) throw new MojaveError("usage", `${text} is not SECRET/KEY.`);
      await ensureSecret({ kube, name, make: { [key]: () => randomBytes(32).toString("hex") } });
      writeOut(`The Secret ${name} has a ${key}.\n`);
    }
  } finally {
    kube.close();
  }
}
