// Reads src/kafka/codec/messages.txt, which explains its own format.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

export const codecDirectory: string = join(import.meta.dirname, '..', '..', 'src', 'kafka', 'codec')

/** Both ends are included. */
export interface Versions {
  readonly first: number
  readonly last: number
}
export interface Field {
  readonly name: string
  /** A key of `scalarTypes`, or the name of a struct. */
  readonly type: string
  readonly isArray: boolean
  readonly nullable: Versions | undefined
  /** Undefined: wherever the struct exists. */
  readonly versions: Versions | undefined
  readonly tag: number | undefined
  readonly initial: string | undefined
  readonly ignorable: boolean
}
export interface Struct {
  readonly name: string
  readonly file: string
  /** The versions of its API; a struct of several APIs has all versions. */
  readonly versions: Versions
  readonly flexible: Versions | undefined
  readonly fields: Field[]
}
export interface Api {
  readonly key: number
  readonly name: string
  readonly versions: Versions
  readonly flexible: Versions | undefined
}
export interface Table {
  readonly apis: readonly Api[]
  /** Includes requests and responses. A struct comes before the structs that only it contains. */
  readonly structs: ReadonlyMap<string, Struct>
}

export const scalarTypes: readonly string[] = [
  'bool',
  'int8',
  'int16',
  'int32',
  'int64',
  'float64',
  'uuid',
  'string',
  'bytes',
  'records',
]
export const allVersions: Versions = { first: 0, last: Number.POSITIVE_INFINITY }

export function readTable(): Table {
  const apis: Api[] = []
  const structs = new Map<string, Struct>()
  let file = ''
  /** The struct to which a field with this indentation belongs. */
  const open: (Struct | undefined)[] = []
  const openStruct = (name: string, depth: number, api?: Api): void => {
    const versions = api?.versions ?? allVersions
    const struct = { name, file, versions, flexible: api ? api.flexible : allVersions, fields: [] }
    structs.set(name, struct)
    open[depth] = struct
    open.length = depth + 1
  }
  for (const line of readFileSync(join(codecDirectory, 'messages.txt'), 'utf8').split('\n')) {
    if (line === '' || line.startsWith('#')) continue
    const depth = line.search(/\S/) / 2
    const words = line.trim().split(' ')
    const api = apis.at(-1)
    if (words[0] === 'file' && depth === 0) file = words[1] ?? ''
    else if (words[0] === 'struct' && depth === 0) openStruct(words[1] ?? '', 1)
    else if (words[0] === 'api' && depth === 0) apis.push(readApi(line))
    else if (depth === 1 && api && line === '  request') openStruct(`${api.name}Request`, 2, api)
    else if (depth === 1 && api && line === '  response') openStruct(`${api.name}Response`, 2, api)
    else {
      const parent = open[depth]
      if (!parent) throw new Error(`messages.txt: "${line}" is in no struct`)
      const field = readField(line)
      parent.fields.push(field)
      const isNew = !scalarTypes.includes(field.type) && !structs.has(field.type)
      if (isNew) openStruct(field.type, depth + 1, parent.versions === allVersions ? undefined : api)
      else open.length = depth + 1
    }
  }
  return { apis, structs }
}

function readApi(line: string): Api {
  const match = /^api (\d+) (\w+) (\S+) (?:flexible (\d+)\+|inflexible)$/.exec(line)
  if (!match) throw new Error(`messages.txt: cannot parse "${line}"`)
  const flexible = match[4] === undefined ? undefined : { first: Number(match[4]), last: allVersions.last }
  return { key: Number(match[1]), name: match[2] ?? '', versions: readVersions(match[3] ?? ''), flexible }
}

const fieldPattern =
  /^ +(\w+) (\[\])?(\w+)(\?)?(\d+\+)?(?: (\d+(?:\+|-\d+)?))?(?: tag (\d+))?(?: = (\S+))?( ignorable)?$/

function readField(line: string): Field {
  const match = fieldPattern.exec(line)
  if (!match) throw new Error(`messages.txt: cannot parse "${line}"`)
  const [, name = '', array, type = '', optional, nullable, versions, tag, initial, ignorable] = match
  return {
    name,
    type,
    isArray: array !== undefined,
    nullable: optional === undefined ? undefined : nullable ? readVersions(nullable) : allVersions,
    versions: versions === undefined ? undefined : readVersions(versions),
    tag: tag === undefined ? undefined : Number(tag),
    initial,
    ignorable: ignorable !== undefined,
  }
}

/** `text` is like 3, 3+ or 3-5. */
export function readVersions(text: string): Versions {
  const [first = '', last] = text.split('-')
  if (first.endsWith('+')) return { first: Number(first.slice(0, -1)), last: allVersions.last }
  return { first: Number(first), last: Number(last ?? first) }
}

export function includes(versions: Versions | undefined, version: number): boolean {
  return versions === undefined || (version >= versions.first && version <= versions.last)
}
