/** A .proto file as it is written: names are not resolved. */

/** A literal or a name as its text, a list, or a message in Protobuf's text format. */
export type OptionValue = string | readonly OptionValue[] | { readonly fields: readonly Option[] }

export interface Option {
  /** The name as it is written, such as `packed` or `(confluent.field_meta).doc`. */
  readonly name: string
  readonly value: OptionValue
}

/** A range of numbers, which includes both ends. */
export type Range = readonly [number, number]

export interface Declared {
  readonly name: string
  readonly options: readonly Option[]
}

export interface Field extends Declared {
  readonly number: number
  readonly label: 'optional' | 'required' | 'repeated' | undefined
  /** The name of the type. For a map, it is the type of the values. */
  readonly type: string
  readonly keyType?: string | undefined
  readonly oneof?: string | undefined
  readonly extendee?: string | undefined
}

export interface Enum extends Declared {
  readonly values: readonly (Declared & { readonly number: number })[]
  readonly reserved: readonly (string | Range)[]
}

export interface Scope {
  readonly messages: readonly Message[]
  readonly enums: readonly Enum[]
  readonly extensions: readonly Field[]
}

export interface Message extends Declared, Scope {
  readonly fields: readonly Field[]
  readonly oneofs: readonly Declared[]
  readonly reserved: readonly (string | Range)[]
  readonly extensionRanges: readonly Range[]
}

export interface Method extends Declared {
  readonly input: string
  readonly output: string
  readonly isInputStream: boolean
  readonly isOutputStream: boolean
}

export interface ProtoFile extends Scope {
  readonly syntax: 'proto2' | 'proto3'
  readonly package: string
  readonly imports: readonly { readonly path: string; readonly isPublic: boolean }[]
  readonly options: readonly Option[]
  readonly services: readonly (Declared & { readonly methods: readonly Method[] })[]
}

export const fieldNumberMax = 536_870_911

export function within(scope: string, name: string): string {
  return scope === '' ? name : `${scope}.${name}`
}

export function optionOf({ options }: Declared, name: string): OptionValue | undefined {
  return options.find((option) => option.name === name)?.value
}

export function isMapEntry(message: Message): boolean {
  return optionOf(message, 'map_entry') === 'true'
}

export function camelCase(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase())
}

export function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
}

/** The message that stands for the entries of a map field. */
function entryOf({ name, keyType = '', type }: Field, syntax: ProtoFile['syntax']): Message {
  const label = syntax === 'proto2' ? 'optional' : undefined
  return {
    name: `${camelCase(`_${name}`)}Entry`,
    options: [{ name: 'map_entry', value: 'true' }],
    fields: [
      { name: 'key', number: 1, label, type: keyType, options: [] },
      { name: 'value', number: 2, label, type, options: [] },
    ],
    oneofs: [],
    reserved: [],
    extensionRanges: [],
    messages: [],
    enums: [],
    extensions: [],
  }
}

/**
 * Returns the message with each map field as a repeated field of a nested entry message. These come last, as with Confluent, so
 * that other messages keep their indexes.
 */
export function withEntries(message: Message, syntax: ProtoFile['syntax']): Message {
  const messages = [...message.messages]
  const fields = message.fields.map((field): Field => {
    if (field.keyType === undefined) return field
    const entry = entryOf(field, syntax)
    messages.push(entry)
    return { ...field, label: 'repeated', type: entry.name, keyType: undefined }
  })
  return { ...message, fields, messages }
}
