import { it } from "vitest";
import { expectNoLossAtFailover } from "./new-user.ts";

it("kvstore loses no acknowledged write when its leader is killed", () => expectNoLossAtFailover("kvstore"));
