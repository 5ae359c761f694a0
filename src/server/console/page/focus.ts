/** Moves the focus to the first element of a selector when the page has been drawn. */
export function focusSoon(selector: string): void {
  setTimeout(() => document.querySelector<HTMLElement>(selector)?.focus())
}
