import type { TopicsReport } from '../topic-data.ts'
import { type Address, addressText } from './address.ts'
import { ListChoice } from './list-parts.ts'
import { Reading } from './reading.ts'
import { RecordBrowser } from './record-browser.ts'
import { hasPlace, localTimeText, type RecordChoice, recordChoiceOf, scanQuery } from './record-choice.ts'
import type { RecordForm } from './records-view.ts'
import type { Shell } from './screen.ts'
import { sumOf } from './sums.ts'
import { readTopics } from './topic-api.ts'

/** A shorter time between two reports gives no useful rate. */
const rateMsMin = 1_000

/** A page of the topics, and the one that the visitor looks at with its records. Its address says all of that. */
export class TopicBrowser {
  readonly #shell: Shell
  readonly list: ListChoice
  /** `topic`: the one that the report was asked about. */
  readonly reading: Reading<TopicsReport & { readonly topic: string | undefined }>
  /** Undefined while no topic is selected. */
  records: RecordBrowser | undefined
  /** New records per second in the selected topic. */
  rate: number | undefined
  #counted: { readonly end: number; readonly atMs: number } | undefined
  #draft = recordChoiceOf(new URLSearchParams())

  constructor(shell: Shell) {
    this.#shell = shell
    this.reading = new Reading(shell.render)
    this.list = new ListChoice(() => {
      shell.replaceAddress(this.addressOf(this.records?.topic, this.records?.choice))
      void this.#readTopics()
    })
  }

  get form(): RecordForm {
    return {
      draft: this.#draft,
      edit: (change) => {
        this.#draft = { ...this.#draft, ...change }
        this.#shell.render()
      },
      submit: () => this.#submit(),
    }
  }

  /** Returns the address of a topic or of the list, with the present filter and page. */
  addressOf(topic: string | undefined, choice?: RecordChoice): string {
    return addressText(topic === undefined ? 'topics' : 'topic', topic, { ...this.list.options, ...choice })
  }

  open(address: Address): void {
    this.list.open(address)
    const topic = address.word === 'topic' ? address.name : undefined
    if (topic !== this.records?.topic) this.rate = this.#counted = undefined
    this.#show(topic, recordChoiceOf(address.options))
    void this.#readTopics()
  }

  close(): void {
    this.list.close()
    this.records?.stop()
  }

  async poll(): Promise<void> {
    await Promise.all([this.#readTopics(), this.records?.poll()])
  }

  #show(topic: string | undefined, choice: RecordChoice): void {
    this.records?.stop()
    this.records = topic === undefined ? undefined : new RecordBrowser(topic, choice, this.#shell.render)
    const query = scanQuery(choice)
    const time = typeof query === 'string' ? undefined : query.time
    // The time is spelled as the browser does it, or the field would be set again each time the page is drawn.
    const local =
      time &&
      localTimeText(Number(time))
        .replace(' ', 'T')
        .replace(/(:00)?\.000$/, '')
    this.#draft = { ...choice, at: local ?? choice.at }
  }

  #submit(): void {
    const draft = this.#draft
    const time = draft.start === 'time' ? new Date(draft.at).toJSON() : null
    const choice = { ...draft, at: hasPlace(draft) ? (time ?? draft.at) : '' }
    const address = this.addressOf(this.records?.topic, choice)
    if (location.hash === address) this.#show(this.records?.topic, choice)
    else location.hash = address
  }

  async #readTopics(): Promise<void> {
    const topic = this.records?.topic
    const query = { ...this.list.query, ...(topic !== undefined && { selected: topic }) }
    await this.reading.read(async (signal) => {
      const report = await readTopics(query, signal)
      if (!signal.aborted) this.#count(report.selected && sumOf(report.selected.partitions, ({ end }) => end))
      return { ...report, topic }
    })
  }

  #count(end: number | undefined): void {
    const atMs = performance.now()
    const before = this.#counted
    if (before !== undefined && atMs - before.atMs < rateMsMin) return
    this.#counted = end === undefined ? undefined : { end, atMs }
    this.rate =
      end === undefined ? undefined : before && (Math.max(end - before.end, 0) * 1_000) / (atMs - before.atMs)
  }
}
