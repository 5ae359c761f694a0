import { type Address, addressText } from './address.ts'
import { fromAddress, toAddress } from './bytes.ts'

/** Which keys the list shows. */
export interface KeyFilter {
  readonly database: string
  /** Empty, or it ends with ":". */
  readonly folder: Uint8Array
  /** What the user has typed: a pattern, or the beginning of names. */
  readonly text: string
  /** Empty: all types. */
  readonly type: string
  readonly isFlat: boolean
}

/** What an address of the Redis screen says. */
export interface Place extends KeyFilter {
  readonly key?: Uint8Array | undefined
}

export const colon = 0x3a

export const wholeDatabase = (database: string): Place => ({
  database,
  folder: new Uint8Array(0),
  text: '',
  type: '',
  isFlat: false,
})

export function placeOf({ name = '0', options }: Address): Place {
  const bytes = (option: string): Uint8Array | undefined => {
    try {
      return options.has(option) ? fromAddress(options.get(option)?.slice(1) ?? '') : undefined
    } catch {
      return undefined
    }
  }
  return {
    database: name,
    folder: bytes('in') ?? new Uint8Array(0),
    text: options.get('match') ?? '',
    type: options.get('type') ?? '',
    isFlat: options.has('flat'),
    key: bytes('key'),
  }
}

/** Returns the address of a place. Encoded names begin with a dot, so that the empty key differs from a missing option. */
export function linkTo({ database, folder, text, type, isFlat, key }: Place): string {
  const place = { in: folder.length === 0 ? '' : `.${toAddress(folder)}`, key: key && `.${toAddress(key)}` }
  return addressText('redis', database, { ...place, match: text, type, flat: isFlat ? 1 : undefined })
}

/** Returns the glob pattern for a typed text. A text without wildcards is the beginning of names. */
export function patternOf(text: string): string {
  return text === '' || /[*?[]/.test(text) ? text : `${text.replaceAll('\\', '\\\\')}*`
}

/** The deepest folder that has all keys that match the text. */
export function folderOf(text: string): Uint8Array {
  const literal = /[*?[]/.test(text) ? (/^[^*?[\\]*/.exec(text)?.[0] ?? '') : text
  return parentOf(new TextEncoder().encode(literal))
}

/** The folder of a key. */
export function parentOf(key: Uint8Array): Uint8Array {
  return key.subarray(0, key.lastIndexOf(colon) + 1)
}

export function databaseText(name: string): string {
  return name === 'sharded' ? 'Sharded database' : `Database ${name}`
}
