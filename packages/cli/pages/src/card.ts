/** The dashboard's card for one pod. */
import type { ActionRow, FaultRow, PodRow } from "../../src/dashboard/protocol.ts";
import { attribute, type Component, h, KeyedList, text } from "./dom.ts";
import { capital, timeLeft } from "./format.ts";

export interface CardValue {
  readonly pod: PodRow;
  /** The faults in force that affect the pod, by name. */
  readonly faults: readonly (readonly [string, FaultRow])[];
  readonly actions: readonly ActionRow[];
}

export interface CardCalls {
  /** Opens the dialog for a pod, with an action if one was chosen. */
  choose(pod: PodRow, action?: string): void;
  end(fault: string): void;
}

export function card(calls: CardCalls): Component<CardValue> {
  let pod: PodRow | undefined;
  const choose = (action?: string): void => pod && calls.choose(pod, action);
  const name = h("button", { type: "button", class: "name", click: () => choose() });
  const role = h("span", { class: "role" });
  const state = h("p", { class: "state" });
  const facts = h("dl");
  const factParts = new KeyedList<string>(facts, detailField);
  const faults = h("ul", { class: "faults" });
  const faultParts = new KeyedList<FaultRow>(faults, (key) => activeFault(() => calls.end(key)));
  const actions = h("div", { class: "actions" });
  const actionParts = new KeyedList<ActionRow>(actions, (id) => action(() => choose(id)));
  const element = h(
    "li",
    { class: "slot" },
    h("article", { class: "card" }, h("header", {}, h("h3", {}, name), role), state, facts, faults, actions),
  );
  return {
    element,
    show(value) {
      pod = value.pod;
      text(name, pod.name);
      text(role, pod.role);
      text(state, stateText(value));
      attribute(element, "data-state", pod.isCut ? "cut" : pod.ready ? "ready" : "unready");
      attribute(element, "data-leads", pod.leads);
      factParts.show(pod.facts);
      faultParts.show(value.faults);
      actionParts.show(value.actions.map((each) => [each.id, each]));
    },
  };
}

function stateText({ pod: { ready, why, restarts, isCut }, faults }: CardValue): string {
  const state = capital(ready ? "ready" : (why ?? "not ready"));
  const times = restarts === 0 ? "" : restarts === 1 ? ", restarted once" : `, restarted ${restarts} times`;
  // A fault on the card says so itself. But drills cut pods off, too.
  return `${state}${times}${isCut && faults.length === 0 ? ", cut off from others" : ""}`;
}

function detailField(title: string): Component<string> {
  const value = h("dd");
  const element = h("div", {}, h("dt", {}, capital(title.toLowerCase())), value);
  return { element, show: (next) => text(value, next) };
}

/** A fault that is in force, with the button that ends it. */
function activeFault(end: () => void): Component<FaultRow> {
  const label = h("span");
  const button = h("button", { type: "button", class: "quiet", click: end }, "End");
  return {
    element: h("li", {}, label, button),
    show({ title, until }) {
      text(label, `${capital(title)}${until === undefined ? "" : `, ${timeLeft(until, Date.now())}`}`);
      attribute(button, "aria-label", `End: ${title}`);
    },
  };
}

function action(choose: () => void): Component<ActionRow> {
  const element = h("button", { type: "button", click: choose });
  return { element, show: ({ title }) => text(element, title) };
}
