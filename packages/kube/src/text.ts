/** @deprecated Import `@coracle/base/text`. */
export { decodeText, parseJson, readText, readTextSync } from "@coracle/base/text";
