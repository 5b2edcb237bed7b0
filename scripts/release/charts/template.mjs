/**
 * Turns a Kubernetes object into a Helm template whose default values result in the same object. Has no side effects.
 */
import { stringify } from "yaml";

/** Helm reads YAML 1.1, where a bare `yes` is true. */
export const helmsYaml = { version: "1.1", lineWidth: 0, aliasDuplicateObjects: false };

/**
 * Replaces parts of an object by `{{ ... }}` expressions. Expressions are not valid YAML, so they are stored beside the
 * object, which only has placeholders; `text()` puts them together. All values are written as JSON, which is valid
 * anywhere in YAML.
 */
export class Template {
  #object;
  #expressions = [];

  constructor(object) {
    this.#object = structuredClone(object);
  }

  /** The object with placeholders, for reading and for small changes. */
  get object() {
    return this.#object;
  }

  /** Replaces `holder[key]` by the value of an expression. */
  set(holder, key, expression) {
    holder[key] = this.#mark("is", expression);
  }

  /** Like `set`, but leaves the key out if the value is empty. */
  setOptional(holder, key, expression) {
    holder[key] = this.#mark("maybe", expression);
  }

  /** Adds the items of an expression to the list `holder[key]`. */
  append(holder, key, expression) {
    const own = JSON.stringify(JSON.stringify(holder[key] ?? []));
    this.set(holder, key, `toJson (concat (fromJsonArray ${own}) (${expression} | default list))`);
  }

  #mark(kind, expression) {
    this.#expressions.push(expression);
    return `@${kind}${this.#expressions.length - 1}@`;
  }

  text() {
    const plain = stringify(this.#object, helmsYaml);
    const escaped = plain.replaceAll("{{", '{{ "{{" }}');
    const expression = (number) => this.#expressions[Number(number)];
    return escaped
      .replace(/^( *(?:- )?)([^\n]+): "@maybe(\d+)@"$/gm, (_, indent, key, number) => {
        const pad = " ".repeat(indent.length);
        return `${pad}{{- with ${expression(number)} }}\n${indent}${key}: {{ toJson . }}\n${pad}{{- end }}`;
      })
      .replace(/"@is(\d+)@"/g, (_, number) => `{{ ${expression(number)} }}`);
  }
}

/** How a template refers to a value. The path may contain any characters. */
export const valueAt = (...path) => `(index .Values ${path.map((part) => JSON.stringify(part)).join(" ")})`;
