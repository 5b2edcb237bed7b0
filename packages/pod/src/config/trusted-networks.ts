import { trustedNetworks } from "@coracle/base/request-guard";
import { setting } from "./settings.ts";

/** A malformed range is refused when the settings are loaded. */
export const TRUSTED_NETWORKS_SETTING = setting.custom({
  help: "public ranges whose clients need no password, like those of private networks: CIDRs with commas, or none (default: in a pod with a public address, its /16 or /56)",
  parse: (text) => {
    trustedNetworks(text);
    return text;
  },
});
