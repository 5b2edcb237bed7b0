/** The schema of a chart's `config`, from the server's own table of settings. Requires a compiled checkout. */
import { envName } from "../../../packages/pod/dist/config/names.js";

const scalar = { type: ["string", "number", "boolean", "null"] };
const byType = {
  integer: { type: ["string", "integer", "null"], pattern: "^[0-9]*$" },
  boolean: { enum: [true, false, "true", "false", null] },
  size: { type: ["string", "integer", "null"], pattern: "^[0-9]+[kKmMgG]?[bB]?$" },
};

export async function settingsSchema(system, except) {
  const { SETTINGS } = await import(`../../../systems/${system}/dist/node/settings.js`);
  const properties = { LOG_LEVEL: scalar };
  for (const [key, { env = envName(key), type, help }] of Object.entries(SETTINGS)) {
    const rule = type.includes("|") ? { enum: [...type.split(/ ?\| ?/), null] } : (byType[type] ?? scalar);
    if (!except.includes(env)) properties[env] = { description: help, ...rule };
  }
  return { type: "object", additionalProperties: false, properties };
}
