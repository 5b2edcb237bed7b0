/** CEL's named formats, such as `format.dns1123Label()`, with the problems that Kubernetes reports. */
import { type Environment, Optional } from "@marcbachmann/cel-js";
import {
  label1035Problems,
  labelProblems,
  labelValueProblems,
  qualifiedNameProblems,
  subdomainProblems,
} from "../name-formats.ts";
import { register } from "./functions.ts";

type Validator = (text: string) => readonly string[];

class CelFormat {
  readonly problemsOf: Validator;
  constructor(problemsOf: Validator) {
    this.problemsOf = problemsOf;
  }
}

/** The receiver of `format.named` and of all formats. */
class FormatLibrary {}

/** A name prefix may end with a dash. As in Kubernetes, its last two characters then count as one letter. */
const asPrefix =
  (problemsOf: Validator): Validator =>
  (text) =>
    problemsOf(text.length > 1 && text.endsWith("-") ? `${text.slice(0, -2)}a` : text);

const matching =
  (pattern: RegExp, problem: string): Validator =>
  (text) =>
    pattern.test(text) ? [] : [problem];

const DATE_TIME = /^\d{4}-\d{2}-\d{2}[Tt]\d{2}:\d{2}:\d{2}(?:\.\d+)?(?:[Zz]|[+-]\d{2}:\d{2})$/;
const isDate = (text: string): boolean =>
  /^\d{4}-\d{2}-\d{2}$/.test(text) && new Date(`${text}T00:00:00Z`).toJSON()?.startsWith(text) === true;

function uriProblems(text: string): string[] {
  const reason = text === "" ? "empty url" : uriSyntaxError(text);
  return reason === undefined ? [] : [`parse ${JSON.stringify(text)}: ${reason}`];
}

function uriSyntaxError(text: string): string | undefined {
  if (!/^(?:\/|[a-z][a-z\d+.-]*:)/i.test(text)) return "invalid URI for request";
  const host = /^[^:/]+:\/\/(?:[^/?#]*@)?([^/?#]*)/.exec(text)?.[1] ?? "";
  const character = /[\s<>"^`{|}]/.exec(host)?.[0];
  if (character !== undefined) return `invalid character ${JSON.stringify(character)} in host name`;
  const port = /^(?:\[.*\]|[^:]*)(:.*)$/.exec(host)?.[1];
  if (port !== undefined && !/^:\d*$/.test(port)) return `invalid port ${JSON.stringify(port)} after host`;
  const badEscape = /%(?![\da-f]{2}).{0,2}/i.exec(text)?.[0];
  return badEscape === undefined ? undefined : `invalid URL escape ${JSON.stringify(badEscape)}`;
}

const formats: Readonly<Record<string, CelFormat>> = Object.fromEntries(
  Object.entries({
    dns1123Label: labelProblems,
    dns1123Subdomain: subdomainProblems,
    dns1035Label: label1035Problems,
    qualifiedName: qualifiedNameProblems,
    dns1123LabelPrefix: asPrefix(labelProblems),
    dns1123SubdomainPrefix: asPrefix(subdomainProblems),
    dns1035LabelPrefix: asPrefix(label1035Problems),
    labelValue: labelValueProblems,
    uri: uriProblems,
    uuid: matching(/^[\da-f]{8}-?[\da-f]{4}-?[\da-f]{4}-?[\da-f]{4}-?[\da-f]{12}$/i, "does not match the UUID format"),
    byte: matching(/^(?:[\w+/-]{4})*(?:[\w+/-]{2}==|[\w+/-]{3}=)?$/, "invalid base64"),
    date: (text: string) => (isDate(text) ? [] : ["invalid date"]),
    datetime: (text: string) => (DATE_TIME.test(text) && isDate(text.slice(0, 10)) ? [] : ["invalid datetime"]),
  }).map(([name, problemsOf]) => [name, new CelFormat(problemsOf)]),
);

const named = (_: FormatLibrary, name: string): Optional =>
  Object.hasOwn(formats, name) ? Optional.of(formats[name]) : Optional.none();

function validate({ problemsOf }: CelFormat, text: string): Optional {
  const problems = problemsOf(text);
  return problems.length > 0 ? Optional.of(problems) : Optional.none();
}

export function addFormats(environment: Environment): Environment {
  environment
    .registerType("Format", CelFormat)
    .registerType("FormatLibrary", FormatLibrary)
    .registerConstant("format", "FormatLibrary", new FormatLibrary());
  return register(environment, [
    ["FormatLibrary.named(string): optional<Format>", named],
    ["Format.validate(string): optional<list<string>>", validate],
    ...Object.entries(formats).map(([name, format]) => [`FormatLibrary.${name}(): Format`, () => format] as const),
  ]);
}
