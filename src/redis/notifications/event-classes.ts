import type { EventClass, KeyEvent } from '../commands/index.ts'

/** What `A` stands for, besides `a`. That is for arrays, and `d` for modules, so they have no events here. */
const allClasses = 'g$lshzxetd'
/** The letters that choose the channels with the fields of hashes. */
const fieldChannels = /[STIV]/

interface Message {
  readonly channel: string
  readonly text: string
}

/** The value of `notify-keyspace-events` as CONFIG GET shows it. Undefined if a letter is no class. */
export function normalEventClasses(setting: string): string | undefined {
  if (!/^[Ag$lshzxetdanocKEmSTIV]*$/.test(setting)) return undefined
  const given = (letters: string): string => [...letters].filter((one) => setting.includes(one)).join('')
  const hasAll = setting.includes('A') || given(allClasses) === allClasses
  return (hasAll ? 'A' : given(`${allClasses}a`)) + given('nocKEmSTIV')
}

/** The events that a value of `notify-keyspace-events` asks for. */
export class EventClasses {
  readonly setting: string
  /** Commands have such events. Expiry and eviction need no look at them. */
  readonly concernCommands: boolean
  readonly needsFields: boolean
  readonly #letters: string

  constructor(setting: string) {
    this.setting = setting
    this.#letters = /[KESTIV]/.test(setting) ? setting.replace('A', allClasses) : ''
    this.concernCommands = /[g$lshztmnoc]/.test(this.#letters)
    this.needsFields = this.has('h') && fieldChannels.test(setting)
  }

  has(letter: EventClass): boolean {
    return this.#letters.includes(letter)
  }

  /** The messages that announce an event. */
  *messagesOf(event: KeyEvent, commandDatabase: number): Iterable<Message> {
    const { name, key, fields = [], database = commandDatabase } = event
    if (!this.has(event.class)) return
    const wants = (letter: string): boolean => this.#letters.includes(letter)
    const message = (prefix: string, subject: string, text: string): Message => ({
      channel: `__${prefix}@${database}__:${subject}`,
      text,
    })
    if (wants('K')) yield message('keyspace', key, name)
    if (wants('E')) yield message('keyevent', name, key)
    if (!this.needsFields || fields.length === 0) return
    const list = fields.map(withLength).join()
    if (wants('S')) yield message('subkeyspace', key, `${name}|${list}`)
    if (wants('T')) yield message('subkeyevent', name, `${withLength(key)}|${list}`)
    // A subscriber could not tell where such a key ends.
    if (wants('I') && !key.includes('\n'))
      for (const field of fields) yield message('subkeyspaceitem', `${key}\n${field}`, name)
    if (wants('V')) yield message('subkeyspaceevent', `${name}|${key}`, list)
  }
}

function withLength(text: string): string {
  return `${text.length}:${text}`
}
