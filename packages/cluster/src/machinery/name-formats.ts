/** Kubernetes' rules for names, labels and annotations, with its error messages. */

interface NameFormat {
  readonly pattern: RegExp;
  readonly maxLength: number;
  readonly explanation: string;
}

const LABEL = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
const QUALIFIED = "([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]";

const SUBDOMAIN_EXPLANATION =
  "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character " +
  `(e.g. 'example.com', regex used for validation is '${LABEL}(\\.${LABEL})*')`;
const LABEL_EXPLANATION =
  "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character " +
  `(e.g. 'my-name',  or '123-abc', regex used for validation is '${LABEL}')`;
const LABEL1035_EXPLANATION =
  "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character " +
  "(e.g. 'my-name',  or 'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')";
const QUALIFIED_EXPLANATION =
  "name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character " +
  `(e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '${QUALIFIED}')`;
const LABEL_VALUE_EXPLANATION =
  "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character " +
  `(e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is '(${QUALIFIED})?')`;

const WILDCARD_EXPLANATION =
  "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric characters, '-' or '.' " +
  `and end with an alphanumeric character (e.g. '*.example.com', regex used for validation is '\\*\\.${LABEL}(\\.${LABEL})*')`;

const formats = {
  wildcard: {
    pattern: new RegExp(`^\\*\\.${LABEL}(\\.${LABEL})*$`),
    maxLength: 253,
    explanation: WILDCARD_EXPLANATION,
  },
  subdomain: { pattern: new RegExp(`^${LABEL}(\\.${LABEL})*$`), maxLength: 253, explanation: SUBDOMAIN_EXPLANATION },
  label: { pattern: new RegExp(`^${LABEL}$`), maxLength: 63, explanation: LABEL_EXPLANATION },
  label1035: { pattern: /^[a-z]([-a-z0-9]*[a-z0-9])?$/, maxLength: 63, explanation: LABEL1035_EXPLANATION },
  qualified: { pattern: new RegExp(`^${QUALIFIED}$`), maxLength: 63, explanation: QUALIFIED_EXPLANATION },
  labelValue: { pattern: new RegExp(`^(${QUALIFIED})?$`), maxLength: 63, explanation: LABEL_VALUE_EXPLANATION },
} as const satisfies Record<string, NameFormat>;

function check(value: string, { pattern, maxLength, explanation }: NameFormat): string[] {
  const problems = value.length > maxLength ? [`must be no more than ${maxLength} bytes`] : [];
  return pattern.test(value) ? problems : [...problems, explanation];
}

/** These functions return what is wrong with the value. The list is empty if it is valid. */
export const subdomainProblems = (value: string): string[] => check(value, formats.subdomain);
/** Accepts `*.example.com`. */
export const wildcardProblems = (value: string): string[] => check(value, formats.wildcard);
export const labelProblems = (value: string): string[] => check(value, formats.label);
export const label1035Problems = (value: string): string[] => check(value, formats.label1035);
export const labelValueProblems = (value: string): string[] => check(value, formats.labelValue);

/** For names of RBAC objects and the like: anything that can be a single segment of a path. */
export function pathSegmentProblems(value: string): string[] {
  if (value === "." || value === "..") return [`may not be '${value}'`];
  return ["/", "%"]
    .filter((character) => value.includes(character))
    .map((character) => `may not contain '${character}'`);
}

/** The format of label and annotation keys: `prefix/name`. */
export function qualifiedNameProblems(value: string): string[] {
  const parts = value.split("/");
  if (parts.length > 2) return [`a qualified name ${QUALIFIED_NAME_FORM}`];
  const [name = "", prefix] = parts.toReversed();
  const prefixProblems =
    prefix === undefined ? [] : prefix === "" ? ["prefix part must be non-empty"] : subdomainProblems(prefix);
  if (name === "") return [...prefixProblems, "name part must be non-empty", QUALIFIED_EXPLANATION];
  return [
    ...prefixProblems.map((text) => (text.startsWith("prefix") ? text : `prefix part ${text}`)),
    ...partProblems(name),
  ];
}

const partProblems = (name: string) =>
  check(name, formats.qualified).map((text) => (text.startsWith("name part") ? text : `name part ${text}`));

const QUALIFIED_NAME_FORM =
  "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character " +
  `(e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is '${QUALIFIED}') with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')`;
