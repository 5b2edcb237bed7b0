import { expect, it } from "vitest";
import { Stepper } from "../src/driver/stepper.ts";

it("proposals that are queued behind a failing step are refused", async () => {
  const dropped = [];
  await new Promise((fail) => {
    const stepper = new Stepper(
      { step: (input) => input },
      {
        stepTime() {},
        persist: ({ type }) => (type === "election" ? Promise.resolve() : undefined),
        perform({ type }) {
          if (type === "durable") throw new RangeError("the state machine failed");
        },
        drop: ({ proposals = [] }) => dropped.push(...proposals),
        fail,
      },
    );
    stepper.submit({ type: "election" });
    stepper.submit({ type: "durable" });
    stepper.submit({ type: "propose" }, { proposals: ["write"] });
  });
  expect(dropped).toEqual(["write"]);
});
