import { expect, test } from "vitest";
import { serviceLagMs } from "../src/lifecycle/service-lag.ts";

test.each([
  [{}, 0],
  [{ KUBERNETES_SERVICE_HOST: "127.0.0.1" }, 0],
  [{ KUBERNETES_SERVICE_HOST: "10.96.0.1" }, 5000],
  [{ KUBERNETES_SERVICE_HOST: "10.96.0.1", SERVICE_LAG_SECONDS: "0" }, 0],
])("the lag of Services with %j is %i ms", (env, lagMs) => expect(serviceLagMs(env)).toBe(lagMs));

test.each(["soon", "-1", "11"])("SERVICE_LAG_SECONDS=%s is refused", (value) => {
  expect(() => serviceLagMs({ SERVICE_LAG_SECONDS: value })).toThrow("from 0 to 10");
});
