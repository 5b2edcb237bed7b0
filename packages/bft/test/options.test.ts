import { expect, it } from "vitest";
import { resolve } from "../src/options.ts";

it("a connection limit that is undefined is left out, so that its default applies", () => {
  const genesis = { chainId: "test", validators: [] };
  const { connections } = resolve({ genesis, connections: { handshakeMs: 5, retryMaxMs: undefined } });
  expect(connections).toStrictEqual({ handshakeMs: 5 });
});
