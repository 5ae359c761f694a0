// Compares messages.txt with the message definitions in a jar of org.apache.kafka:kafka-clients, version by version.
import { spawnSync } from 'node:child_process'
import {
  type Api,
  type Field,
  includes,
  readVersions,
  type Struct,
  scalarTypes,
  type Table,
} from './table.ts'

/** The tagged fields from here on are Quorate's own. */
const firstOwnTag = 10_000

interface JarField {
  readonly name: string
  readonly type: string
  readonly versions: string
  readonly nullableVersions?: string
  readonly taggedVersions?: string
  readonly tag?: number
  readonly default?: string | number | boolean
  readonly ignorable?: boolean
  readonly fields?: readonly JarField[]
}
interface JarMessage {
  readonly validVersions: string
  readonly flexibleVersions: string
  readonly fields: readonly JarField[]
  readonly commonStructs?: readonly { readonly name: string; readonly fields: readonly JarField[] }[]
}

/** Returns the differences as lines. Versions that the jar no longer has are not compared. */
export function compareWithJar(table: Table, jar: string): { compared: number; differences: string[] } {
  const differences: string[] = []
  let compared = 0
  for (const api of table.apis) {
    for (const kind of ['Request', 'Response']) {
      const name = `${api.name}${kind}`
      const theirs = readMessage(jar, name)
      const struct = table.structs.get(name) as Struct
      for (let version = api.versions.first; version <= api.versions.last; version++) {
        if (!includes(readVersions(theirs.validVersions), version)) continue
        compared++
        const own = [flexibleLine(api, version), ...linesOf(table, struct, version, '')]
        const flexible = theirs.flexibleVersions !== 'none' && has(theirs.flexibleVersions, version)
        const other = [`flexible ${flexible}`, ...jarLinesOf(theirs, theirs.fields, version, '')]
        for (let i = 0; i < Math.max(own.length, other.length); i++) {
          if (own[i] === other[i]) continue
          differences.push(`${name} ${version}: "${own[i]}" in the table, "${other[i]}" in the jar`)
          break
        }
      }
    }
  }
  return { compared, differences }
}

function readMessage(jar: string, name: string): JarMessage {
  const result = spawnSync('unzip', ['-p', jar, `common/message/${name}.json`], { encoding: 'utf8' })
  if (result.status !== 0) throw new Error(`cannot read ${name} in ${jar}: ${result.error ?? result.stderr}`)
  return JSON.parse(result.stdout.replace(/^\s*\/\/.*$/gm, '')) as JarMessage
}

function flexibleLine(api: Api, version: number): string {
  return `flexible ${api.flexible !== undefined && includes(api.flexible, version)}`
}

/** One line for each field that exists in `version`, in the order of the wire, with all that changes the encoding. */
function linesOf(table: Table, struct: Struct, version: number, path: string): string[] {
  return struct.fields.flatMap((field) => {
    if (!includes(field.versions, version) || (field.tag ?? 0) >= firstOwnTag) return []
    const name = `${path}${field.name}`
    const isScalar = scalarTypes.includes(field.type)
    const type = `${field.isArray ? '[]' : ''}${isScalar ? field.type : 'struct'}`
    const nullable = field.nullable !== undefined && includes(field.nullable, version)
    const line = lineOf({ name, type, nullable, tag: field.tag, initial: initialOf(field) })
    const inner = isScalar ? [] : linesOf(table, table.structs.get(field.type) as Struct, version, `${name}.`)
    return [line, ...inner]
  })
}

function jarLinesOf(
  message: JarMessage,
  fields: readonly JarField[],
  version: number,
  path: string,
): string[] {
  return fields.flatMap((field) => {
    if (!has(field.versions, version)) return []
    // AddPartitionsToTxn names its fields by the versions that have them. The table has only those versions.
    const plain = field.name.replace('V3AndBelow', '')
    const name = `${path}${plain.charAt(0).toLowerCase()}${plain.slice(1)}`
    const element = field.type.replace('[]', '')
    const isScalar = /^[a-z]/.test(element)
    const type = `${field.type.startsWith('[]') ? '[]' : ''}${isScalar ? element : 'struct'}`
    const nullable = has(field.nullableVersions, version)
    const tag = has(field.taggedVersions, version) ? field.tag : undefined
    const line = lineOf({ name, type, nullable, tag, initial: String(field.default ?? '') })
    const common = message.commonStructs?.find((struct) => struct.name === element)
    return [line, ...jarLinesOf(message, common?.fields ?? field.fields ?? [], version, `${name}.`)]
  })
}

interface Line {
  readonly name: string
  readonly type: string
  readonly nullable: boolean
  readonly tag: number | undefined
  readonly initial: string
}

/** The default changes the encoding only for a tagged field, which is then not sent. */
function lineOf({ name, type, nullable, tag, initial }: Line): string {
  const isDefaultPlain = ['', 'null', 'false', '0'].includes(initial)
  const tagged = tag === undefined ? '' : ` tag ${tag}${isDefaultPlain ? '' : ` = ${initial}`}`
  return `${name} ${type}${nullable ? '?' : ''}${tagged}`
}

function initialOf(field: Field): string {
  return field.initial ?? ''
}

function has(versions: string | undefined, version: number): boolean {
  return versions !== undefined && versions !== 'none' && includes(readVersions(versions), version)
}
