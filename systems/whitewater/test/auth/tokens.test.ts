import { generateKeyPairSync } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { AccountEvents } from "../../src/accounts/changes.ts";
import { openJwt } from "../../src/auth/jwt.ts";
import { createSimpleTokens } from "../../src/auth/simple-tokens.ts";
import { parseTokenOption } from "../../src/auth/token-option.ts";

describe("simple tokens", () => {
  function setUp(startIndex = 0) {
    const clock = { now: 0 };
    const followers: AccountEvents[] = [];
    const store = {
      applied: () => 5,
      subscribeToAccounts: (each: AccountEvents) => {
        followers.push(each);
        return () => undefined;
      },
    };
    const logged = [];
    const signIn = async (request) => {
      logged.push(request);
      followers[0].signedIn(request.name, Buffer.from(request.token).toString("latin1"));
    };
    const tokens = createSimpleTokens({ store, signIn, ttlMs: 1000, startIndex, nowMs: () => clock.now });
    return { clock, tokens, logged, signedOut: (user) => followers[0].signedOut(user) };
  }

  it("expire after a time without use, and each use extends them", async () => {
    const { clock, tokens } = setUp();
    const token = await tokens.issue("ann", 3);
    for (const now of [900, 1800, 2700]) {
      clock.now = now;
      expect(tokens.find(token)).toEqual({ user: "ann" });
    }
    clock.now = 3700;
    expect(tokens.find(token)).toBeUndefined();
    expect(tokens.find("nonsense")).toBeUndefined();
  });

  it("are revoked when their user is signed out, and are logged only as a hash", async () => {
    const { tokens, logged, signedOut } = setUp();
    const [ann, ben] = [await tokens.issue("ann", 1), await tokens.issue("ben", 1)];
    expect(Buffer.from(logged[0].token).toString("latin1")).not.toContain(ann);
    signedOut("ann");
    expect([tokens.find(ann), tokens.find(ben)]).toEqual([undefined, { user: "ben" }]);
    signedOut();
    expect(tokens.find(ben)).toBeUndefined();
  });

  it("issued before a member's start are not accepted when the log is replayed", async () => {
    const { tokens } = setUp(6);
    expect(tokens.find(await tokens.issue("ann", 1))).toBeUndefined();
  });
});

describe("JWT", () => {
  const dir = tempDir(beforeAll, afterAll);
  const at = (name) => join(dir, name);
  beforeAll(async () => {
    const pairs = {
      rsa: generateKeyPairSync("rsa", { modulusLength: 2048 }),
      ec: generateKeyPairSync("ec", { namedCurve: "P-256" }),
      other: generateKeyPairSync("ec", { namedCurve: "P-256" }),
    };
    for (const [name, { privateKey, publicKey }] of Object.entries(pairs)) {
      await writeFile(at(name), privateKey.export({ type: name === "rsa" ? "pkcs1" : "sec1", format: "pem" }));
      await writeFile(at(`${name}.pub`), publicKey.export({ type: "spki", format: "pem" }));
    }
    await writeFile(at("secret"), "a secret of some length, as long as the hash\n");
  });

  const open = (text, nowMs) => openJwt(parseTokenOption(text.replaceAll("@", `${dir}/`)), nowMs);

  it.each([
    "jwt,sign-method=RS256,priv-key=@rsa,pub-key=@rsa.pub",
    "jwt,sign-method=ES256,priv-key=@ec",
    "jwt,sign-method=HS256,priv-key=@secret,ttl=1m",
  ])("%s: carries the user, the expiry and the revision", async (text) => {
    const clock = { now: 1_700_000_000_000 };
    const tokens = await open(text, () => clock.now);
    const token = await tokens.issue("ann", 7);
    const [, payload] = token.split(".");
    expect(JSON.parse(Buffer.from(payload, "base64url").toString())).toEqual({
      username: "ann",
      revision: 7,
      exp: 1_700_000_000 + (text.includes("ttl") ? 60 : 300),
    });
    const another = await open(text, () => clock.now);
    for (const each of [tokens, another, another]) expect(await each.find(token)).toEqual({ user: "ann", revision: 7 });
    expect(await tokens.find(`${token.slice(0, -8)}AAAAAAAA`)).toBeUndefined();
    clock.now += 300_000;
    expect(await tokens.find(token)).toBeUndefined();
  });

  it("with only a public key verifies tokens, but can't issue them", async () => {
    const token = await (await open("jwt,sign-method=ES256,priv-key=@ec")).issue("ann", 1);
    const checking = await open("jwt,sign-method=ES256,pub-key=@ec.pub");
    expect(await checking.find(token)).toEqual({ user: "ann", revision: 1 });
    await expect(checking.issue("ann", 1)).rejects.toMatchObject({ code: "verify-only" });
  });

  it.each([
    ["jwt,sign-method=RS256,priv-key=@ec", /takes keys of type rsa/],
    ["jwt,sign-method=ES256,priv-key=@ec,pub-key=@other.pub", /does not belong/],
    ["jwt,sign-method=none,priv-key=@ec", /not a sign-method/],
    ["jwt,sign-method=ES256", /names no file/],
    ["jwt,sign-method=ES256,priv-key=@nowhere", /ENOENT/],
    ["jwt,sign-method=ES256,priv-key=@ec,ttl=soon", /not a duration/],
    ["jwt,sign-method=ES256,privkey=@ec", /not understood/],
    ["complex", /expected simple or jwt/],
  ])("%s is refused at the start", async (text, reason) => {
    await expect((async () => open(text))()).rejects.toMatchObject({
      code: "config",
      message: expect.stringMatching(reason),
    });
  });
});
