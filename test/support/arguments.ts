// Parses the command lines of scripts: `--name value`, `--name=value`, `--name` for a switch, and positional words.

export class Arguments {
  readonly #values = new Map<string, string>()
  readonly #known = new Set<string>()
  readonly #words: string[] = []
  #acceptsWords = false
  readonly #usage: string

  constructor(usage: string, argv: readonly string[] = process.argv.slice(2)) {
    this.#usage = usage
    if (argv.includes('--help')) {
      console.log(usage)
      process.exit(0)
    }
    for (let i = 0; i < argv.length; i++) {
      const word = argv[i] ?? ''
      if (!word.startsWith('--')) {
        this.#words.push(word)
        continue
      }
      const [name = '', inline] = splitOnce(word.slice(2), '=')
      const next = argv[i + 1]
      if (inline !== undefined) this.#values.set(name, inline)
      else if (next !== undefined && !next.startsWith('--')) {
        this.#values.set(name, next)
        i++
      } else this.#values.set(name, 'true')
    }
  }

  text(name: string, otherwise?: string): string {
    this.#known.add(name)
    const value = this.#values.get(name) ?? otherwise
    if (value === undefined) this.fail(`--${name} is missing`)
    return value
  }

  maybe(name: string): string | undefined {
    this.#known.add(name)
    return this.#values.get(name)
  }

  number(name: string, otherwise: number): number {
    const value = Number(this.text(name, String(otherwise)))
    if (!Number.isSafeInteger(value)) this.fail(`--${name} must be a whole number`)
    return value
  }

  flag(name: string): boolean {
    const value = this.text(name, 'false')
    if (value !== 'true' && value !== 'false') this.fail(`--${name} takes no value, but got ${value}`)
    return value === 'true'
  }

  list(name: string, otherwise: string): string[] {
    return this.text(name, otherwise)
      .split(',')
      .filter((part) => part !== '')
  }

  /** A list of some of the known names; by default, all of them. */
  choices<Name extends string>(
    name: string,
    known: readonly Name[],
    otherwise: string = known.join(),
  ): Name[] {
    const refuse = (): never => this.fail(`--${name} knows ${known.join(', ')}`)
    const words = this.list(name, otherwise)
    if (words.length === 0) refuse()
    return words.map((word) => known.find((each) => each === word) ?? refuse())
  }

  /** The positional words in order. A word after a switch counts as its value and is not included. */
  words(): readonly string[] {
    this.#acceptsWords = true
    return this.#words
  }

  /** Call this after reading all options. Fails if the command line has others, which are probably typos. */
  refuseUnknown(): void {
    const [word] = this.#words
    if (word !== undefined && !this.#acceptsWords) this.fail(`unexpected ${word}`)
    for (const name of this.#values.keys()) if (!this.#known.has(name)) this.fail(`unknown option --${name}`)
  }

  fail(problem: string): never {
    console.error(`${problem}\n\n${this.#usage}`)
    process.exit(2)
  }
}

function splitOnce(text: string, separator: string): [string, string | undefined] {
  const at = text.indexOf(separator)
  return at === -1 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)]
}
