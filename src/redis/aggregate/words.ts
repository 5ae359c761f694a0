import { argumentCountMax, nameBytesMax, refused, shown } from './limits.ts'

/** No keyword is longer, so a longer argument need not be converted to capitals. */
const keywordBytesMax = 32

export interface SortKey {
  readonly name: string
  readonly isDescending: boolean
}

/** Reads the arguments of a step from left to right. Its methods throw `Refused`. */
export class Words {
  readonly #args: readonly string[]
  readonly #first: number
  at: number

  constructor(args: readonly string[], at = 0) {
    this.#args = args
    this.#first = at
    this.at = at
  }

  isAtEnd(): boolean {
    return this.at >= this.#args.length
  }

  /** Skips the next argument if it is this keyword, in any case, and returns whether it was. */
  take(keyword: string): boolean {
    const isThere = keywordOf(this.#args[this.at]) === keyword
    if (isThere) this.at++
    return isThere
  }

  /** Returns the next argument. `problem` is the error if there is none. */
  next(problem: string): string {
    const word = this.#args[this.at++]
    if (word === undefined) throw refused(problem)
    checkArgumentCount(this.at - this.#first)
    return word
  }

  name(problem: string): string {
    const name = this.next(problem)
    if (name.length > nameBytesMax) throw refused(`A name can have at most ${nameBytesMax} bytes`)
    return name
  }

  /** Returns the name of a property without its `@`, which is optional. */
  property(problem: string): string {
    return withoutAt(this.name(problem))
  }

  /** Returns an integer that is not negative. */
  count(problem: string): number {
    const word = this.next(problem)
    if (!/^[0-9]{1,19}$/.test(word)) throw refused(problem)
    return Number(word)
  }

  /** Reads a count, and returns so many names. `owner` is the keyword before the count. */
  counted(owner: string): string[] {
    const count = this.count(`Bad arguments for ${owner}: Expected the number of arguments`)
    const names: string[] = []
    while (names.length < count)
      names.push(this.name(`Bad arguments for ${owner}: Expected ${count} arguments`))
    return names
  }

  /** Reads all remaining arguments as properties, each with an optional direction. */
  sortKeys(needsAt: boolean): SortKey[] {
    const keys: SortKey[] = []
    while (!this.isAtEnd()) {
      const word = this.name('Expected a property')
      if (needsAt && !word.startsWith('@'))
        throw refused(`MISSING ASC or DESC after sort field (${shown(word)})`)
      keys.push({ name: withoutAt(word), isDescending: !this.take('ASC') && this.take('DESC') })
    }
    return keys
  }
}

export function keywordOf(word: string | undefined): string {
  return word === undefined || word.length > keywordBytesMax ? '' : word.toUpperCase()
}

export function withoutAt(word: string): string {
  return word.startsWith('@') ? word.slice(1) : word
}

export function checkArgumentCount(count: number): void {
  if (count > argumentCountMax)
    throw refused(`The steps of an aggregation can have at most ${argumentCountMax} arguments`)
}
