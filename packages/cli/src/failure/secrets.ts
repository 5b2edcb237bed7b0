/**
 * Keeps passwords and keys out of a failure's folder, which is made to be passed on. Each gets a numbered placeholder,
 * the same in all places, so that a new cluster can run the service with random ones. Pure.
 */
import type { Secret } from "kubernetes-types/core/v1.js";
import type { Manifest } from "../objects/manifests.ts";

const PLACEHOLDER = /<redacted-\d+>/g;
/** Shorter values would be found by chance all over a log. They are still left out of their Secret. */
const MIN_LENGTH = 6;
/** A Secret often has the user's name too, and that is also the name of programs and pods. */
const PUBLIC_KEY = /(user|name|host|port|database)$/i;
const SECRET_VARIABLE = /(PASS|PASSWD|PASSWORD|TOKEN|SECRET|SECRET_KEY|ACCESS_KEY|PRIVATE_KEY|MNEMONIC|PASSPHRASE)$/i;
/** In settings and command lines. */
const INLINE =
  /(?:(?:requirepass|masterauth|auth-pass \S+|--password) +|(?:password|passwd|token)["']? *[=:] *|:\/\/[^\s/:@]*:(?=[^\s/@]+@))["']?([^\s"'$/{,@][^\s"',@]*)/gi;
/** The fields of a manifest in which a password may be written out. */
const FREE_TEXT = new Set(["data", "value", "args", "command", "annotations"]);

/** A copy with `edit` applied to each string. `path` has the names of the fields that lead to it. */
export function mapStrings<T>(
  value: T,
  edit: (text: string, path: readonly string[]) => string,
  path: string[] = [],
): T {
  if (typeof value === "string") return edit(value, path) as T;
  if (Array.isArray(value)) return value.map((each) => mapStrings(each, edit, path)) as T;
  if (typeof value !== "object" || value === null) return value;
  const fields = Object.entries(value).map(([name, each]) => [name, mapStrings(each, edit, [...path, name])]);
  return Object.fromEntries(fields) as T;
}

/** The value, and all objects within it. */
export function objectsIn(value: unknown): Record<string, unknown>[] {
  if (typeof value !== "object" || value === null) return [];
  return [value as Record<string, unknown>, ...Object.values(value).flatMap(objectsIn)];
}

const valuesOf = ({ data = {}, stringData }: Secret): Record<string, string> => ({
  ...mapStrings(data ?? {}, (text) => Buffer.from(text, "base64").toString()),
  ...stringData,
});

export class Redaction {
  readonly #placeholders = new Map<string, string>();
  /** What is replaced in any text, the longest first. */
  readonly #sought: (readonly [text: string, placeholder: string])[] = [];

  /** Learns the values of the Secrets among `objects`, and the passwords that the others and `words` have written out. */
  constructor(objects: readonly Manifest[], words: readonly string[] = []) {
    const names = new Set(objects.map(({ metadata }) => metadata.name));
    const seek = (value: string): void => {
      if (value.length < MIN_LENGTH || names.has(value) || this.#sought.some(([text]) => text === value)) return;
      const placeholder = this.#placeholderOf(value);
      this.#sought.push([value, placeholder], [Buffer.from(value).toString("base64"), placeholder]);
    };
    const seekInline = (text: string): string => {
      for (const [, password = ""] of text.matchAll(INLINE)) seek(password);
      return text;
    };
    for (const secret of objects.filter(({ kind }) => kind === "Secret"))
      for (const [key, value] of Object.entries(valuesOf(secret as Secret)))
        if (!PUBLIC_KEY.test(key)) seek(seekInline(value.trim()));
    for (const object of objects.filter(({ kind }) => kind !== "Secret")) {
      mapStrings(object, seekInline);
      for (const { name, value, command, args } of objectsIn(object)) {
        if (SECRET_VARIABLE.test(String(name)) && typeof value === "string" && !/^[/$]/.test(value)) seek(value);
        seekInline([command ?? [], args ?? []].flat().join(" "));
      }
    }
    seekInline(words.join(" "));
    this.#sought.sort(([a], [b]) => b.length - a.length);
  }

  readonly text = (text: string): string =>
    this.#sought.reduce((rest, [value, placeholder]) => rest.replaceAll(value, placeholder), text);

  manifest(object: Manifest): Manifest {
    const edit = (text: string, path: readonly string[]) =>
      path.some((name) => FREE_TEXT.has(name)) ? this.text(text) : text;
    if (object.kind !== "Secret") return mapStrings(object, edit);
    const { data: _, stringData: __, ...rest } = object as Secret & Manifest;
    const stringData = mapStrings(valuesOf(object as Secret), (value) => this.#placeholderOf(value.trim()));
    return { ...mapStrings(rest, edit), ...(Object.keys(stringData).length > 0 && { stringData }) };
  }

  #placeholderOf(value: string): string {
    const placeholder = this.#placeholders.get(value) ?? `<redacted-${this.#placeholders.size + 1}>`;
    this.#placeholders.set(value, placeholder);
    return placeholder;
  }
}

/** Gives each placeholder one new value. */
export function withNewSecrets<T>(objects: T, newValue: () => string): T {
  const values = new Map<string, string>();
  const replacementOf = (placeholder: string): string => {
    if (!values.has(placeholder)) values.set(placeholder, newValue());
    return values.get(placeholder) as string;
  };
  return mapStrings(objects, (text) => text.replaceAll(PLACEHOLDER, replacementOf));
}
