import { RequestError } from './api.ts'
import { countText } from './format.ts'
import { requestErrorOf } from './reading.ts'
import type { Finder, Finds } from './screen.ts'

/** A run ends after so many finds or steps, and waits for the user. */
const findsPerRun = 20
const stepsPerRun = 10
const findsMax = 500

/** The search of one finder for one text. */
export class SearchRun {
  readonly #changed: () => void
  readonly #text: string
  readonly finder: Finder
  items: Finds['items'] = []
  error: RequestError | undefined
  isDone = false
  readonly #gaps = new Set<string>()
  #scanned = 0
  #next: string | undefined
  #run: AbortController | undefined

  constructor(finder: Finder, text: string, changed: () => void) {
    this.finder = finder
    this.#text = text
    this.#changed = changed
  }

  get isRunning(): boolean {
    return this.#run !== undefined
  }

  get canContinue(): boolean {
    return !this.isDone && this.items.length < findsMax
  }

  /** The status line below the results. It says "nothing" only after a search of everything. */
  get status(): string {
    const among = this.#scanned === 0 ? '' : ` among ${countText(this.#scanned)}`
    const hasFinds = this.items.length > 0
    const sentence = (): string => {
      if (this.isRunning) return 'Searching …'
      if (this.error !== undefined)
        return `${hasFinds || among !== '' ? 'Not all were' : 'Not'} searched. ${this.error.message}`
      if (this.isDone)
        return hasFinds
          ? ''
          : this.#gaps.size > 0
            ? 'No match in the part that was searched.'
            : `Nothing found${among}.`
      if (!this.canContinue) return 'There may be more. Type more of the name.'
      return `${hasFinds ? 'Found' : 'No match'} so far${among}. There are more to search.`
    }
    return [sentence(), ...this.#gaps].join(' ').trim()
  }

  /** Begins, or goes on where the last step ended. */
  async continue(): Promise<void> {
    this.#run = new AbortController()
    const { signal } = this.#run
    this.error = undefined
    this.#changed()
    const wanted = this.items.length + findsPerRun
    for (let step = 0; step < stepsPerRun && !this.isDone && this.items.length < wanted; step++) {
      const finds = await this.finder.find(this.#text, this.#next, signal).catch(requestErrorOf)
      if (signal.aborted) return
      if (finds instanceof RequestError) {
        this.error = finds
        break
      }
      this.items = [...new Map([...this.items, ...finds.items].map((item) => [item.href, item])).values()]
      this.#scanned += finds.scanned ?? 0
      if (finds.gap !== undefined) this.#gaps.add(finds.gap)
      this.#next = finds.next
      this.isDone = finds.next === undefined
      this.#changed()
    }
    this.stop()
  }

  stop(): void {
    this.#run?.abort()
    this.#run = undefined
    this.#changed()
  }
}
