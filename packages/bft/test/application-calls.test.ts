import { expect, it } from "vitest";
import { ApplicationCalls } from "../src/driver/application.ts";

/** The bytes that the application gets from a block with this extension. */
async function delivered(data: string) {
  let bytes: Uint8Array;
  const commit = (_, { extensions }) => {
    bytes = extensions[0].data;
    return { appHash: new Uint8Array() };
  };
  const validators = { members: [{ publicKey: "a", power: 1 }] };
  const block = {
    header: { height: 2, time: 0 },
    lastCommit: { signatures: [{ validator: "a", extension: { data } }] },
  };
  await new ApplicationCalls({ application: { commit } }).commit(block, { validators, lastValidators: validators });
  return Buffer.from(bytes).toString();
}

it("extensions that have the same signature and hash give the application the same bytes", async () => {
  const [one, other] = ["YWJ\ud863", "YWJ\ud864"];
  expect(Buffer.from(one)).toEqual(Buffer.from(other));
  expect(await delivered(one)).toBe(await delivered(other));
  expect(await delivered("YWJj")).toBe("abc");
});
