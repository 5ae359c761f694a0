import type { EventClass, KeyEvent } from '../commands/index.ts'

/** The classes that `A` stands for, except `a`. Quorate has no events of `a` (arrays). Those of `d` (modules) are about JSON. */
const allClasses = 'g$lshzxetd'
/** The letters that turn on the channels whose messages name the changed fields of a hash. */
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
  /** Whether a class is on whose events commands raise. False if only expiry and eviction are, so commands need no observing. */
  readonly concernCommands: boolean
  readonly needsFields: boolean
  readonly #letters: string

  constructor(setting: string) {
    this.setting = setting
    this.#letters = /[KESTIV]/.test(setting) ? setting.replace('A', allClasses) : ''
    this.concernCommands = /[g$lshztdmnoc]/.test(this.#letters)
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
    // A key with a line feed gets no such message, because a subscriber could not tell where the key ends.
    if (wants('I') && !key.includes('\n'))
      for (const field of fields) yield message('subkeyspaceitem', `${key}\n${field}`, name)
    if (wants('V')) yield message('subkeyspaceevent', `${name}|${key}`, list)
  }
}

function withLength(text: string): string {
  return `${text.length}:${text}`
}
