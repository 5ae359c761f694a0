import type { Time } from '../../base/io/index.ts'
import { Progress, printBytes, shownJson, shownText, shownValue } from '../../base/terminal/index.ts'
import type { ReceivedRecord } from '../../kafka/client/index.ts'
import type { ClientArguments } from '../shared/client-arguments.ts'
import { recordJson } from '../shared/record-json.ts'
import { recordDecoder } from './schema-registry.ts'

const lineFeed = Buffer.from('\n')
const tab = Buffer.from('\t')

/** Prints records, up to the number in `--count`. */
export class RecordPrinter {
  readonly #bytesOf: (record: ReceivedRecord) => readonly Uint8Array[]
  readonly #decode: ReturnType<typeof recordDecoder>
  readonly #progress: Progress | undefined
  #left: number
  #printedCount = 0

  constructor(args: ClientArguments, time: Time) {
    this.#decode = recordDecoder(args, time)
    this.#bytesOf = printer(args)
    this.#left = args.count('count', 1) ?? Number.POSITIVE_INFINITY
    // On a terminal, the records themselves show the progress.
    if (!process.stdout.isTTY) this.#progress = new Progress(() => `${this.#printedCount} records`)
  }

  /** How many records are still wanted. */
  get left(): number {
    return this.#left
  }

  get isFull(): boolean {
    return this.#left === 0
  }

  /** Returns the last record that was printed. */
  async print(records: readonly ReceivedRecord[]): Promise<ReceivedRecord | undefined> {
    const wanted = records.slice(0, this.#left)
    this.#left -= wanted.length
    const shown = this.#decode === undefined ? wanted : []
    try {
      if (this.#decode !== undefined) for (const record of wanted) shown.push(await this.#decode(record))
    } finally {
      await printBytes(Buffer.concat(shown.flatMap(this.#bytesOf)))
    }
    this.#printedCount += wanted.length
    return wanted.at(-1)
  }

  end(): void {
    this.#progress?.end()
  }
}

/** Returns the formatter of records. A pipe gets the exact bytes, and a terminal gets them escaped as by `quorate get`. */
function printer(args: ClientArguments): (record: ReceivedRecord) => readonly Uint8Array[] {
  const { isTTY } = process.stdout
  const json = isTTY ? shownJson : JSON.stringify
  if (args.isJson) return (record) => [Buffer.from(json(recordJson(record))), lineFeed]
  const none = new Uint8Array(0)
  const shown = (bytes: Uint8Array, show: typeof shownText): Uint8Array =>
    isTTY ? Buffer.from(show(bytes)) : bytes
  if (args.has('keys'))
    return ({ key = none, value = none }) => [shown(key, shownText), tab, shown(value, shownText), lineFeed]
  return ({ value = none }) => [shown(value, shownValue), lineFeed]
}
