import { JsonError, type JsonValue, readJson } from '../../base/text/index.ts'
import { readZonedTime, utf8Encode } from '../../base/util/index.ts'
import { bytesFromBase64 } from '../../etcd/gateway/index.ts'

const shownCharactersMax = 60

/** An object in a request. Every method throws a JsonError that names the field. */
export class Fields {
  readonly #source: string
  readonly #path: string
  readonly #values = new Map<string, JsonValue>()

  /** The body of a request. */
  static parse(text: string): Fields {
    // Some editors and shells begin a file with a byte order mark.
    const source = text.replace(/^\ufeff/, '')
    const value = readJson(source)
    if (value === undefined) throw new JsonError('the request has no body')
    if (source.slice(value.end).trim() !== '')
      throw new JsonError('the body must be one JSON object, but more follows it')
    return new Fields(source, value, '')
  }

  private constructor(source: string, { kind, items }: JsonValue, path: string) {
    if (kind !== 'object') throw new JsonError(`${path || 'the body'} must be an object`)
    this.#source = source
    this.#path = path && `${path}.`
    for (let i = 0; i < items.length; i += 2) {
      const name = (items[i] as JsonValue).text
      if (this.#values.has(name) || !name.isWellFormed())
        throw this.error(name, this.#values.has(name) ? 'appears twice' : 'has half of a surrogate pair')
      this.#values.set(name, items[i + 1] as JsonValue)
    }
  }

  get names(): readonly string[] {
    return [...this.#values.keys()]
  }

  error(name: string, problem: string): JsonError {
    return new JsonError(`${this.#path}${name.slice(0, shownCharactersMax)} ${problem}`)
  }

  allowOnly(known: readonly string[]): void {
    const unknown = this.names.find((name) => !known.includes(name))
    if (unknown !== undefined) throw this.error(unknown, `is none of the fields ${known.join(', ')}`)
  }

  kindOf(name: string): JsonValue['kind'] | undefined {
    return this.#values.get(name)?.kind
  }

  /** The one of these fields that is neither missing nor null. */
  oneOf<Name extends string>(names: readonly Name[]): Name | undefined {
    const [first, second] = names.filter((name) => this.#get(name) !== undefined)
    if (second !== undefined) throw this.error(second, `cannot stand beside ${first}`)
    return first
  }

  /** The value exactly as the client wrote it. */
  json(name: string): string | undefined {
    const value = this.#get(name)
    return value && this.#source.slice(value.start, value.end)
  }

  text(name: string): string | undefined {
    const value = this.#get(name)
    if (value !== undefined && value.kind !== 'string') throw this.error(name, 'must be a string')
    if (value?.text.isWellFormed() === false) throw this.error(name, 'has half of a surrogate pair')
    return value?.text
  }

  /** The characters of a string, or the JSON of anything else. */
  bytes(name: string): Uint8Array | undefined {
    const text = this.kindOf(name) === 'string' ? this.text(name) : this.json(name)
    return text === undefined ? undefined : utf8Encode(text)
  }

  base64(name: string): Uint8Array {
    const bytes = bytesFromBase64(this.text(name) ?? '')
    if (bytes === undefined) throw this.error(name, 'is not base64')
    return bytes
  }

  choice<Word extends string>(name: string, words: readonly Word[]): Word | undefined {
    const value = this.#get(name)
    const word = words.find((each) => each === value?.text)
    if (value !== undefined && word === undefined) throw this.error(name, `must be ${words.join(' or ')}`)
    return word
  }

  /** As elsewhere in the gateway, the digits may be a string. */
  whole(name: string, min = 0, max: number = Number.MAX_SAFE_INTEGER): number | undefined {
    const value = this.#get(name)
    if (value === undefined) return undefined
    const number = /^\d+$/.test(value.text) ? Number(value.text) : Number.NaN
    if (number >= min && number <= max) return number
    throw this.error(name, `must be a whole number from ${min} to ${max}`)
  }

  /** Milliseconds since 1970. A time of day needs its zone, because that of the node would be a guess. */
  time(name: string): number | undefined {
    const text = this.#get(name)?.text
    if (text === undefined || /^\d+$/.test(text)) return this.whole(name)
    const timeMs = Date.parse(readZonedTime(text))
    if (timeMs >= 0) return timeMs
    throw this.error(name, 'must be milliseconds since 1970, or a date such as 2026-12-24T08:00Z')
  }

  object(name: string): Fields {
    return new Fields(this.#source, this.#values.get(name) as JsonValue, this.#path + name)
  }

  objects(name: string): readonly Fields[] | undefined {
    const value = this.#get(name)
    if (value !== undefined && value.kind !== 'array') throw this.error(name, 'must be an array')
    return value?.items.map((item, i) => new Fields(this.#source, item, `${this.#path}${name}[${i}]`))
  }

  #get(name: string): JsonValue | undefined {
    const value = this.#values.get(name)
    return value?.kind === 'null' ? undefined : value
  }
}
