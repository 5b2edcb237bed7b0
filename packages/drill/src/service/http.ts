/** Plain HTTP: PUT stores the body under a key, and GET returns it, or 404. */
import { DrillError } from "../errors.ts";
import type { Protocol, ServiceTarget } from "./client.ts";
import { curlText } from "./command-text.ts";

export const http: Protocol = {
  commandOf: (key, value, { path = "/{key}" }) =>
    curlText(value === undefined ? "GET" : "PUT", path.replace("{key}", key), value),
  open({ path = "/{key}" }) {
    const call = async ({ url, signal }: ServiceTarget, method: string, key: string, body: string | null) => {
      // A redirect would name an address inside the cluster.
      const response = await fetch(url + path.replace("{key}", key), { method, body, signal, redirect: "manual" });
      const text = await response.text();
      if (response.ok) return text;
      if (method === "GET" && response.status === 404) return null;
      throw new DrillError(
        "bad-plan",
        `${method} ${path} was answered with ${response.status} ${text.slice(0, 80).replace(/\s+/g, " ").trim()}`,
      );
    };
    return {
      read: (target, key) => call(target, "GET", key, null),
      write: (target, key, value) => call(target, "PUT", key, value),
    };
  },
};
