/** The dashboard's cards of all pods, grouped by node. */
import type { PodRow } from "../../src/dashboard/protocol.ts";
import { type CardCalls, type CardValue, card } from "./card.ts";
import { LeaderCrown } from "./crown.ts";
import { attribute, type Component, h, KeyedList, text } from "./dom.ts";
import type { State } from "./state.ts";

/** If there are more pods, their cards only show names and trouble. */
const MAX_LARGE_CARDS = 12;

type Cards = readonly (readonly [string, CardValue])[];

export function pods(calls: CardCalls): Component<State> {
  const element = h("section", { class: "pods", "aria-label": "Pods", keydown: moveFocus });
  const nodes = new KeyedList<Cards>(element, (name) => node(name, calls));
  const crown = new LeaderCrown();
  return {
    element,
    show(state) {
      const all = cardsOf(state);
      const isDense = all.length > MAX_LARGE_CARDS;
      attribute(element, "data-dense", isDense);
      nodes.show([...byNode(all)]);
      crown.show(element.querySelector("[data-leads] h3"));
      if (isDense) keepOneTabStop(element);
    },
  };
}

export const actionsOf = (state: State, { refusedActions = [] }: CardValue["pod"]): CardValue["actions"] =>
  (state.one("actions") ?? []).filter(({ id }) => !refusedActions.includes(id));

function cardsOf(state: State): Cards {
  const faults = state.many("fault");
  return state.many("pod").map(([key, pod]) => {
    const podFaults = faults.filter(([, { affected }]) => affected.includes(key) || affected.includes(pod.node));
    return [key, { pod, faults: podFaults, actions: actionsOf(state, pod) }];
  });
}

function byNode(cards: Cards): ReadonlyMap<string, Cards> {
  const cardsByNode = new Map<string, (readonly [string, CardValue])[]>();
  const names = [...new Set(cards.map(([, { pod }]) => pod.node))].sort(byName);
  for (const name of names) cardsByNode.set(name, []);
  for (const entry of cards) cardsByNode.get(entry[1].pod.node)?.push(entry);
  return cardsByNode;
}

/** Pods without a node come last. */
const byName = (a: PodRow["node"], b: PodRow["node"]): number =>
  Number(a === "") - Number(b === "") || a.localeCompare(b, "en", { numeric: true });

function node(name: string, calls: CardCalls): Component<Cards> {
  const count = h("span");
  const list = h("ul", { class: "cards" });
  const cards = new KeyedList<CardValue>(list, () => card(calls));
  return {
    element: h("section", { class: "node" }, h("h2", {}, name || "No node yet", count), list),
    show(values) {
      text(count, values.length > MAX_LARGE_CARDS ? ` ${values.length} pods` : "");
      cards.show(values);
    },
  };
}

const steps: Readonly<Record<string, number>> = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 };

/** Arrow keys move from one pod's name to the next. */
function moveFocus(event: KeyboardEvent): void {
  const names = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>(".name")];
  const index = names.indexOf(event.target as HTMLElement);
  const step = steps[event.key];
  const next = step === undefined ? undefined : names[index + step];
  if (index < 0 || !next) return;
  event.preventDefault();
  next.focus();
}

/** With hundreds of pods, the Tab key stops at one of them only. Arrow keys reach the others. */
function keepOneTabStop(element: Element): void {
  const names = [...element.querySelectorAll<HTMLElement>(".name")];
  const current = names.find((name) => name === document.activeElement) ?? names[0];
  for (const name of names) attribute(name, "tabindex", name === current ? "0" : "-1");
}
