import { printMessage, replaceMessage } from './terminal.ts'

const progressMs = 200

/** A progress line on the terminal. Prints nothing if standard error goes elsewhere. */
export class Progress {
  readonly #text: () => string
  readonly #timer: NodeJS.Timeout | undefined
  #shownMs: number | undefined

  constructor(text: () => string) {
    this.#text = text
    this.#timer = process.stderr.isTTY ? setInterval(() => this.#show(), progressMs) : undefined
  }

  /** Updates the line if that is due. For synchronous work, which blocks the timer. */
  tick(): void {
    if (this.#timer !== undefined && performance.now() - (this.#shownMs ?? 0) >= progressMs) this.#show()
  }

  /** Leaves the last state on the terminal. */
  end(): void {
    clearInterval(this.#timer)
    if (this.#timer === undefined) return
    this.#show()
    printMessage('\n')
  }

  #show(): void {
    if (this.#shownMs === undefined) printMessage(this.#text())
    else replaceMessage(this.#text())
    this.#shownMs = performance.now()
  }
}
