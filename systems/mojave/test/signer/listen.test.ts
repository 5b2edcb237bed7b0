import { expect, it } from "vitest";
import { runSigner } from "../../src/signer/run.ts";

it.each(["0.0.0.0", "127.example.invalid"])("a signer without a token refuses to listen on %s", async (host) => {
  await expect(runSigner({ "signer.addr": host })).rejects.toThrow(`Others may reach ${host}: set SIGNER_TOKEN`);
});
