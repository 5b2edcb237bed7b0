/** The crown icon on the leader's card in the dashboard. It is animated to the new card when the leader changes. */
import { svg } from "./dom.ts";

const MOVE_MS = 500;
const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");

export class LeaderCrown {
  readonly #element = svg(
    "svg",
    { class: "crown", viewBox: "0 0 20 16", role: "img", "aria-label": "leads" },
    svg("path", { d: "M1 3.5 5.6 8 10 1l4.4 7L19 3.5 17.2 15H2.8z" }),
  );
  #last: DOMRect | undefined;

  /** Puts the crown before the content of `place`, or takes it away if nobody leads. */
  show(place: Element | null | undefined): void {
    if (this.#element.isConnected) this.#last = this.#element.getBoundingClientRect();
    if (!place) this.#element.remove();
    if (!place || place === this.#element.parentElement) return;
    place.prepend(this.#element);
    const now = this.#element.getBoundingClientRect();
    if (!this.#last || reducedMotion.matches) return;
    const from = `translate(${this.#last.x - now.x}px, ${this.#last.y - now.y}px)`;
    this.#element.animate([{ transform: from }, { transform: "none" }], { duration: MOVE_MS, easing: "ease-in-out" });
  }
}
