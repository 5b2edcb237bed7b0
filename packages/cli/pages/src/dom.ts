/** Builds and updates elements. Text always stays text: nothing here takes HTML. */

type Value = string | boolean | undefined | ((event: never) => void);
export type Properties = Readonly<Record<string, Value>>;

/** Creates an element. Functions become listeners of the event with that name, all other properties attributes. */
export function h<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  properties: Properties = {},
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties))
    if (typeof value === "function") element.addEventListener(name, value as (event: Event) => void);
    else attribute(element, name, value);
  element.append(...children);
  return element;
}

/** Creates an element of a drawing. */
export function svg(
  tag: string,
  attributes: Readonly<Record<string, string | number>>,
  ...children: readonly (Node | string)[]
): SVGElement {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children);
  return element;
}

/** Sets or removes an attribute, if it differs. */
export function attribute(element: Element, name: string, value: string | boolean | undefined): void {
  if (value === undefined || value === false) element.removeAttribute(name);
  else if (element.getAttribute(name) !== String(value === true ? "" : value))
    element.setAttribute(name, value === true ? "" : value);
}

/** Sets the text, if it differs, so that a selection in unchanged text stays. */
export function text(element: Element, value: string): void {
  if (element.textContent !== value) element.textContent = value;
}

/** Something on the page that shows a value, and can show a newer one. */
export interface Component<T> {
  readonly element: HTMLElement;
  show(value: T): void;
}

/** Children for a list of values. Each keeps its element, and with it focus and open menus, as long as its key exists. */
export class KeyedList<T> {
  readonly #parent: HTMLElement;
  readonly #make: (key: string) => Component<T>;
  readonly #components = new Map<string, Component<T>>();

  constructor(parent: HTMLElement, make: (key: string) => Component<T>) {
    this.#parent = parent;
    this.#make = make;
  }

  show(values: readonly (readonly [string, T])[]): void {
    const keys = new Set(values.map(([key]) => key));
    for (const [key, part] of this.#components)
      if (!keys.has(key)) {
        part.element.remove();
        this.#components.delete(key);
      }
    let next = this.#parent.firstElementChild;
    for (const [key, value] of values) {
      const part = this.#components.get(key) ?? this.#make(key);
      this.#components.set(key, part);
      part.show(value);
      if (part.element === next) next = next.nextElementSibling;
      else this.#parent.insertBefore(part.element, next);
    }
  }

  get(key: string): Component<T> | undefined {
    return this.#components.get(key);
  }
}
