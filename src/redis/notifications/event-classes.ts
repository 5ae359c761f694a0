import type { EventClass, KeyEvent } from '../commands/index.ts'

/** What `A` stands for. `d` is for modules, and so has no events here. */
const allClasses = 'g$lshzxetd'

/** The value of `notify-keyspace-events` as CONFIG GET shows it. Undefined if a letter is no class. */
export function normalEventClasses(setting: string): string | undefined {
  if (!/^[Ag$lshzxetdnKEm]*$/.test(setting)) return undefined
  const given = (letters: string): string => [...letters].filter((one) => setting.includes(one)).join('')
  const hasAll = setting.includes('A') || given(allClasses) === allClasses
  return (hasAll ? 'A' : given(allClasses)) + given('nKEm')
}

/** The events that a value of `notify-keyspace-events` asks for. */
export class EventClasses {
  readonly setting: string
  /** Commands have such events. Expiry and eviction need no look at them. */
  readonly concernCommands: boolean
  readonly #letters: string

  constructor(setting: string) {
    this.setting = setting
    this.#letters = /[KE]/.test(setting) ? setting.replace('A', allClasses) : ''
    this.concernCommands = /[g$lshztmn]/.test(this.#letters)
  }

  has(letter: EventClass): boolean {
    return this.#letters.includes(letter)
  }

  /** The messages that announce an event: none, one or two. */
  messagesOf(event: KeyEvent, commandDatabase: number): { channel: string; text: string }[] {
    const { name, key, database = commandDatabase } = event
    if (!this.has(event.class)) return []
    const messages = []
    if (this.#letters.includes('K')) messages.push({ channel: `__keyspace@${database}__:${key}`, text: name })
    if (this.#letters.includes('E')) messages.push({ channel: `__keyevent@${database}__:${name}`, text: key })
    return messages
  }
}
