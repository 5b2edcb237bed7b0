import { expect, it } from "vitest";
import { resultOf } from "../src/pod-streams.ts";

it("exec distinguishes a command that failed from one that did not start", () => {
  const failure = { status: "Failure", message: "not found" };
  const details = { causes: [{ reason: "ExitCode", message: "1" }] };
  expect(resultOf({ status: "Success" }, "yes")).toEqual({ code: 0, output: "yes" });
  expect(resultOf({ ...failure, details }, "no")).toEqual({ code: 1, output: "no" });
  expect(resultOf(failure, "")).toEqual({ code: 126, output: "not found" });
});
