/** The dialog in which a person chooses what to do to a pod, for how long, or copies the command for it. */
import type { ActionRow, PodRow } from "../../src/dashboard/protocol.ts";
import { command } from "./copy.ts";
import { h, text } from "./dom.ts";
import { fillTemplate } from "./format.ts";

type InjectFault = (pod: PodRow, action: string, seconds: number) => Promise<void>;

export class FaultDialog {
  readonly element: HTMLDialogElement;
  readonly #injectFault: InjectFault;
  readonly #title = h("h2", { class: "title" });
  readonly #choices = h("div", { class: "choices", role: "radiogroup", "aria-label": "What happens to the pod" });
  readonly #effect = h("p");
  readonly #seconds = h("input", {
    type: "number",
    min: "1",
    max: "86400",
    value: "30",
    required: true,
    input: () => this.#show(),
  });
  readonly #duration = h("label", { class: "duration" }, "For ", this.#seconds, " seconds, or until you end it");
  readonly #command = command();
  readonly #error = h("p", { class: "error", role: "alert" });
  readonly #button = h("button", { type: "submit", class: "primary" });
  #pod: PodRow | undefined;
  #actions: readonly ActionRow[] = [];

  constructor(injectFault: InjectFault) {
    this.#injectFault = injectFault;
    const cancel = h("button", { type: "button", class: "quiet", click: () => this.element.close() }, "Cancel");
    const form = h(
      "form",
      { submit: (event: SubmitEvent) => void this.#submit(event), change: () => this.#show() },
      ...[this.#title, this.#choices, this.#effect, this.#duration, this.#command.element, this.#error],
      h("footer", {}, cancel, this.#button),
    );
    // A click outside of the form is one on the dialog itself.
    this.element = h(
      "dialog",
      { click: (event: Event) => event.target === this.element && this.element.close() },
      form,
    );
  }

  open(pod: PodRow, actions: readonly ActionRow[], chosen = actions[0]?.id): void {
    this.#pod = pod;
    this.#actions = actions;
    text(this.#title, pod.name);
    text(this.#error, "");
    this.#choices.replaceChildren(
      ...actions.map(({ id, title }) =>
        h("label", {}, h("input", { type: "radio", name: "action", value: id, checked: id === chosen }), title),
      ),
    );
    this.#show();
    this.element.showModal();
    this.#choices.querySelector<HTMLElement>(":checked")?.focus();
  }

  get #action(): ActionRow | undefined {
    const chosen = this.#choices.querySelector<HTMLInputElement>(":checked")?.value;
    return this.#actions.find(({ id }) => id === chosen);
  }

  #show(): void {
    const [pod, action] = [this.#pod, this.#action];
    if (!pod || !action) return;
    text(this.#effect, action.effect);
    this.#duration.hidden = !action.lasts;
    this.#seconds.disabled = !action.lasts;
    const values = { namespace: pod.namespace, pod: pod.name, seconds: this.#seconds.value };
    this.#command.show(fillTemplate(action.command, values));
    text(this.#button, `${action.title} ${pod.name}`);
  }

  async #submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    const [pod, action] = [this.#pod, this.#action];
    if (!pod || !action) return;
    this.#button.disabled = true;
    try {
      await this.#injectFault(pod, action.id, Number(this.#seconds.value));
      this.element.close();
    } catch (error) {
      text(this.#error, (error as Error).message);
    } finally {
      this.#button.disabled = false;
    }
  }
}
