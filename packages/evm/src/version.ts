import { packageVersion } from "@coracle/base/cli";

/** The version of this package. */
export const version = packageVersion("../package.json", import.meta.url);
