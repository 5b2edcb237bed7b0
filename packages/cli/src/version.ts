import { packageVersion } from "@coracle/base/cli";

export const VERSION = packageVersion("../package.json", import.meta.url);
