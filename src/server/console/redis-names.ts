/** Patterns and folders of Redis keys. Each character of a string is a byte. */

/** The longest name that is shown. A longer one does not fit into a URL. */
export const nameBytesMax = 4_096

/** The pattern that matches only this text. */
export function literalPattern(text: string): string {
  return text.replace(/[*?[\]\\]/g, '\\$&')
}

/** A pattern for the UTF-8 of a text in any case. It may match other letters too, if they have several bytes. */
export function anyCasePattern(text: string): string {
  const patternOf = (letter: string): string => {
    const [own = '', ...others] = [letter, letter.toLowerCase(), letter.toUpperCase()].map((form) =>
      Buffer.from(form).toString('latin1'),
    )
    const forms = [own, ...others.filter(({ length }) => length === own.length)]
    if (forms.every((form) => form === own)) return literalPattern(own)
    return [...own].map((_, at) => `[${forms.map((form) => form[at]).join('')}]`).join('')
  }
  return [...text].map(patternOf).join('')
}

/** Gathers the keys that begin with a prefix. With `isFolded`, those with a further ":" count towards their folder. */
export class Folding {
  readonly folders: Map<string, number> = new Map()
  readonly keys: string[] = []
  omittedCount = 0
  readonly #prefix: string
  readonly #isFolded: boolean
  readonly #lineCountMax: number

  constructor(prefix: string, isFolded: boolean, lineCountMax: number) {
    this.#prefix = prefix
    this.#isFolded = isFolded
    this.#lineCountMax = lineCountMax
  }

  get lineCount(): number {
    return this.folders.size + this.keys.length
  }

  add(key: string): void {
    if (!key.startsWith(this.#prefix)) return
    const end = this.#isFolded ? key.indexOf(':', this.#prefix.length) + 1 : 0
    const name = end === 0 ? key : key.slice(0, end)
    const isNew = end === 0 || !this.folders.has(name)
    if (name.length > nameBytesMax || (isNew && this.lineCount >= this.#lineCountMax)) this.omittedCount++
    else if (end === 0) this.keys.push(key)
    else this.folders.set(name, (this.folders.get(name) ?? 0) + 1)
  }
}
