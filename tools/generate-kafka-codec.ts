// Generates the codecs of src/kafka/codec from messages.txt: one file for each section, apis.ts, and the exports of index.ts.
// Run it after a change of messages.txt. src/kafka/codec/messages.test.ts fails if the committed files are out of date.
// `--compare JAR` compares the table with the message definitions in the jar org.apache.kafka:kafka-clients instead.
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { compareWithJar } from './kafka-codec/compare.ts'
import {
  allVersions,
  codecDirectory,
  type Field,
  readTable,
  type Struct,
  type Table,
  type Versions,
} from './kafka-codec/table.ts'

interface Scalar {
  readonly typescript: string
  readonly initial: string
}
const scalars: Readonly<Record<string, Scalar>> = {
  bool: { typescript: 'boolean', initial: 'false' },
  int8: { typescript: 'number', initial: '0' },
  int16: { typescript: 'number', initial: '0' },
  int32: { typescript: 'number', initial: '0' },
  int64: { typescript: 'number', initial: '0' },
  float64: { typescript: 'number', initial: '0' },
  uuid: { typescript: 'string', initial: 'zeroUuid' },
  string: { typescript: 'string', initial: "''" },
  bytes: { typescript: 'Uint8Array', initial: 'emptyBytes' },
  records: { typescript: 'readonly Uint8Array[]', initial: '[]' },
}

const generatedHead = '// Generated from messages.txt by tools/generate-kafka-codec.ts. Do not edit.'
/** The part of index.ts after this line is generated. An empty line follows: it keeps biome from sorting across. */
const exportsMark = '// The exports below are generated from messages.txt by tools/generate-kafka-codec.ts.'

/** Returns the unformatted text of each file by its name. */
export function generate(): Map<string, string> {
  const table = readTable()
  const files = new Map<string, string>([['apis.ts', apisFile(table)]])
  const structs = [...table.structs.values()]
  for (const file of new Set(structs.map((struct) => struct.file))) {
    const own = structs.filter((struct) => struct.file === file)
    const body = own.flatMap((struct) => [
      ...typeOf(struct),
      ...readerOf(table, struct),
      ...writerOf(table, struct),
    ])
    files.set(
      `${file}.ts`,
      [generatedHead, ...importsOf(file, body.join('\n'), table), '', ...body, ''].join('\n'),
    )
  }
  const index = readFileSync(join(codecDirectory, 'index.ts'), 'utf8')
  const written = index.slice(0, index.indexOf(exportsMark))
  files.set('index.ts', [written + exportsMark, '', ...exportsOf(structs)].join('\n'))
  return files
}

/** Formats the text of a file with biome. */
export function format(name: string, text: string): string {
  const biome = join(import.meta.dirname, '..', 'node_modules', '.bin', 'biome')
  const path = join(codecDirectory, name)
  const result = spawnSync(biome, ['check', '--write', `--stdin-file-path=${path}`], {
    input: text,
    encoding: 'utf8',
    cwd: join(import.meta.dirname, '..'),
  })
  if (result.status !== 0) throw new Error(`biome cannot format ${name}: ${result.stderr}`)
  return result.stdout
}

function apisFile(table: Table): string {
  const lines = table.apis.map((api) => {
    const { first, last } = api.versions
    const flexible = api.flexible?.first ?? 'Number.POSITIVE_INFINITY'
    const versions = `versionMin: ${first}, versionMax: ${last}, flexibleVersionMin: ${flexible}`
    return `  { key: ${api.key}, name: '${api.name}', ${versions} },`
  })
  const keys = table.apis.map((api) => `  ${lowerFirst(api.name)}: ${api.key},`)
  return `${generatedHead}

/** A kind of request, with the versions that this module can read and write. */
export interface Api {
  readonly key: number
  readonly name: string
  readonly versionMin: number
  readonly versionMax: number
  /** From this version on, messages and their headers have the flexible encoding. */
  readonly flexibleVersionMin: number
}

export const apiKeys = {
${keys.join('\n')}
} as const

const list: readonly Api[] = [
${lines.join('\n')}
]

/** All APIs of this module by key. */
export const apis: ReadonlyMap<number, Api> = new Map(list.map((api) => [api.key, api]))
`
}

function importsOf(file: string, body: string, table: Table): string[] {
  const uses = (word: string): boolean => new RegExp(`\\b${word}\\b`).test(body)
  const lines: string[] = []
  if (uses('emptyBytes')) lines.push("import { emptyBytes } from '../../base/util/index.ts'")
  const structs = [...table.structs.values()]
  for (const other of new Set(structs.map((struct) => struct.file))) {
    if (other === file) continue
    const names = structs
      .filter((struct) => struct.file === other)
      .flatMap((struct) => [`type ${struct.name}`, `read${struct.name}`, `write${struct.name}`])
      .filter((name) => uses(name.replace('type ', '')))
    if (names.length > 0) lines.push(`import { ${names.join(', ')} } from './${other}.ts'`)
  }
  lines.push(`import type { KafkaReader } from './reader.ts'`)
  const helpers = ['refuse', 'required'].filter(uses)
  lines.push(`import { ${['type KafkaWriter', ...helpers].join(', ')} } from './writer.ts'`)
  if (uses('zeroUuid')) lines.push(`import { zeroUuid } from './uuid.ts'`)
  return lines
}

function exportsOf(structs: readonly Struct[]): string[] {
  return [...new Set(structs.filter(isMessage).map((struct) => struct.file))].map((file) => {
    const names = structs
      .filter((struct) => struct.file === file && isMessage(struct))
      .flatMap(({ name }) => [`type ${name}`, `read${name}`, `write${name}`])
    return `export { ${names.join(', ')} } from './${file}.ts'`
  })
}

function isMessage(struct: Struct): boolean {
  return /(Request|Response)$/.test(struct.name)
}

// ---- types ------------------------------------------------------------------------------------------------

function elementType(field: Field): string {
  return scalars[field.type]?.typescript ?? field.type
}

function typescriptOf(field: Field): string {
  const type = field.isArray ? `readonly ${elementType(field)}[]` : elementType(field)
  return isOptional(field) ? `${type} | undefined` : type
}

/** A tagged struct that is not sent is undefined, so that nothing is allocated for it. */
function isOptional(field: Field): boolean {
  return field.nullable !== undefined || (field.tag !== undefined && isSingleStruct(field))
}

function isSingleStruct(field: Field): boolean {
  return !field.isArray && scalars[field.type] === undefined
}

function typeOf(struct: Struct): string[] {
  return [
    `export interface ${struct.name} {`,
    ...struct.fields.map((field) => {
      const versions = field.versions === undefined ? '' : ` // ${versionText(field.versions)}`
      return `  readonly ${field.name}: ${typescriptOf(field)}${versions}`
    }),
    '}',
    '',
  ]
}

function versionText({ first, last }: Versions): string {
  if (last === allVersions.last) return `from version ${first}`
  return first === last ? `version ${first}` : `versions ${first} to ${last}`
}

function initialOf(field: Field): string {
  if (isOptional(field)) return 'undefined'
  if (field.isArray) return '[]'
  return field.initial ?? scalars[field.type]?.initial ?? 'undefined'
}

// ---- conditions -------------------------------------------------------------------------------------------

/** The condition for `versions` as far as the versions of the struct do not imply it, or undefined. */
function conditionOf(struct: Struct, versions: Versions | undefined): string | undefined {
  if (versions === undefined) return undefined
  const parts: string[] = []
  if (versions.first > struct.versions.first) parts.push(`version >= ${versions.first}`)
  if (versions.last < struct.versions.last) parts.push(`version <= ${versions.last}`)
  return parts.length === 0 ? undefined : parts.join(' && ')
}

/** Whether the functions of the struct depend on the version, directly or through a struct in it. */
function needsVersion(table: Table, struct: Struct): boolean {
  if (isMessage(struct) && flexibleCondition(struct).startsWith('version')) return true
  return struct.fields.some((field) => {
    const inner = table.structs.get(field.type)
    const own = conditionOf(struct, field.versions) ?? conditionOf(struct, field.nullable)
    return own !== undefined || (inner !== undefined && needsVersion(table, inner))
  })
}

function flexibleCondition(struct: Struct): string {
  if (struct.flexible === undefined) return 'false'
  return conditionOf(struct, struct.flexible) ?? 'true'
}

// ---- readers ----------------------------------------------------------------------------------------------

function readerOf(table: Table, struct: Struct): string[] {
  const plain = struct.fields.filter((field) => field.tag === undefined)
  const tagged = struct.fields.filter((field) => field.tag !== undefined)
  const lines: string[] = []
  if (isMessage(struct)) lines.push(`  reader.begin('${struct.name}', ${flexibleCondition(struct)})`)
  for (const field of plain) lines.push(...readStepOf(table, struct, field))
  for (const field of tagged) {
    const initial = isOptional(field) ? '' : ` = ${initialOf(field)}`
    lines.push(`  let ${field.name}: ${typescriptOf(field)}${initial}`)
  }
  if (tagged.length === 0) lines.push('  reader.skipTags()')
  else {
    lines.push('  for (let left = reader.tagCount(); left > 0; left--) {', '    const end = reader.openTag()')
    for (const [i, field] of tagged.entries()) lines.push(...taggedReadOf(table, struct, field, i > 0))
    lines.push('    else reader.skipTo(end)', '    reader.closeTag(end)', '  }')
  }
  // The versions of a tagged field may matter only to its writer.
  const usesVersion = lines.some((line) => /\bversion\b/.test(line))
  const start = `${head(table, struct, 'read')}: ${struct.name} {`
  return [
    usesVersion ? start : start.replace(' version:', ' _version:'),
    ...lines,
    `  return { ${struct.fields.map((field) => field.name).join(', ')} }`,
    '}',
    '',
  ]
}

/** `export function readX(reader: KafkaReader, version: number)`; the closing parenthesis is the last character. */
function head(table: Table, struct: Struct, verb: 'read' | 'write'): string {
  const isExported = isMessage(struct) || struct.versions === allVersions
  const parameters =
    verb === 'read' ? ['reader: KafkaReader'] : ['writer: KafkaWriter', `message: ${struct.name}`]
  if (needsVersion(table, struct)) parameters.push('version: number')
  else if (isMessage(struct)) parameters.push('_version: number')
  return `${isExported ? 'export ' : ''}function ${verb}${struct.name}(${parameters.join(', ')})`
}

function readStepOf(table: Table, struct: Struct, field: Field): string[] {
  const condition = conditionOf(struct, field.versions)
  const read = readExpression(table, struct, field)
  if (condition === undefined) return [`  const ${field.name} = ${read}`]
  const type = isOptional(field) || isSingleStruct(field) ? `: ${typescriptOf(field)}` : ''
  return [`  const ${field.name}${type} = ${condition} ? ${read} : ${initialOf(field)}`]
}

/** The argument after a struct or its function. */
function versionFor(table: Table, field: Field): string {
  const inner = table.structs.get(field.type)
  return inner !== undefined && needsVersion(table, inner) ? ', version' : ''
}

function readExpression(table: Table, struct: Struct, field: Field): string {
  const name = `'${field.name}'`
  const version = versionFor(table, field)
  if (isSingleStruct(field)) {
    const read = `read${field.type}(reader${version})`
    return field.nullable === undefined ? read : `reader.isPresent(${name}) ? ${read} : undefined`
  }
  const element = table.structs.has(field.type)
    ? `read${field.type}${version}`
    : `(from) => from.${field.type}(${name})`
  const call = field.isArray ? `array(${name}, ${element})` : `${field.type}(${name})`
  if (field.nullable === undefined) return `reader.${call}`
  const nullable = `reader.nullable${upperFirst(call)}`
  const condition = nullCondition(struct, field)
  return condition === undefined ? nullable : `(${condition} ? ${nullable} : reader.${call})`
}

/** The condition under which null is allowed, as far as the versions of the field do not imply it. */
function nullCondition(struct: Struct, field: Field): string | undefined {
  return conditionOf({ ...struct, versions: field.versions ?? struct.versions }, field.nullable)
}

function taggedReadOf(table: Table, struct: Struct, field: Field, isFollowing: boolean): string[] {
  // Only flexible versions have tagged fields, so most need no condition.
  const isAlways = field.versions === undefined || field.versions.first <= (struct.flexible?.first ?? 0)
  const condition = `reader.tag === ${field.tag}${isAlways ? '' : ` && version >= ${field.versions?.first}`}`
  return [
    `    ${isFollowing ? 'else ' : ''}if (${condition}) ${field.name} = ${readExpression(table, struct, field)}`,
  ]
}

// ---- writers ----------------------------------------------------------------------------------------------

function writerOf(table: Table, struct: Struct): string[] {
  const plain = struct.fields.filter((field) => field.tag === undefined)
  const tagged = struct.fields.filter((field) => field.tag !== undefined)
  const lines = [`${head(table, struct, 'write')}: void {`]
  if (isMessage(struct)) lines.push(`  writer.isFlexible = ${flexibleCondition(struct)}`)
  lines.push(...writeStepsOf(table, struct, plain))
  if (tagged.length === 0) return [...lines, '  writer.noTags()', '}', '']
  for (const field of tagged) {
    const condition = conditionOf(struct, field.versions)
    lines.push(`  const has${upperFirst(field.name)} = ${condition ? `${condition} && ` : ''}${isSet(field)}`)
    const refusal = condition === undefined ? undefined : refusalOf(struct, field)
    if (refusal !== undefined) lines.push(`  if (!(${condition})) {`, refusal, '  }')
  }
  const names = tagged.map((field) => `has${upperFirst(field.name)}`)
  lines.push(`  writer.tagCount(${names.map((name) => `Number(${name})`).join(' + ')})`)
  const sorted = [...tagged].sort((left, right) => (left.tag ?? 0) - (right.tag ?? 0))
  for (const field of sorted) {
    lines.push(`  if (has${upperFirst(field.name)}) {`, `    const start = writer.openTag(${field.tag})`)
    lines.push(...writeValueOf(table, struct, field), '    writer.closeTag(start)', '  }')
  }
  return [...lines, '}', '']
}

/** Fields with the same condition share it. */
function writeStepsOf(table: Table, struct: Struct, fields: readonly Field[]): string[] {
  const lines: string[] = []
  let open: string | undefined
  for (const field of fields) {
    const condition = conditionOf(struct, field.versions)
    if (open !== undefined && condition !== open) lines.push('  }')
    if (condition !== undefined && condition !== open) lines.push(`  if (${condition}) {`)
    lines.push(...writeValueOf(table, struct, field))
    const refusal = condition === undefined ? undefined : refusalOf(struct, field)
    if (refusal !== undefined) lines.push(`  } else ${refusal}`)
    open = refusal === undefined ? condition : undefined
  }
  if (open !== undefined) lines.push('  }')
  return lines
}

/** A request does not lose a value that changes its meaning. */
function refusalOf(struct: Struct, field: Field): string | undefined {
  if (field.ignorable || !struct.name.includes('Request')) return undefined
  return `if (${isSet(field)}) refuse('${struct.name}.${field.name}', version)`
}

function isSet(field: Field): string {
  const value = `message.${field.name}`
  if (!field.isArray) return `${value} !== ${initialOf(field)}`
  return isOptional(field) ? `${value} !== undefined && ${value}.length !== 0` : `${value}.length !== 0`
}

function writeValueOf(table: Table, struct: Struct, field: Field): string[] {
  const value = `message.${field.name}`
  if (!field.isArray) return [`  ${writeExpression(table, struct, field, value)}`]
  const element = table.structs.has(field.type)
    ? `write${field.type}${versionFor(table, field)}`
    : `(to, element) => to.${field.type}(element)`
  const write = `  writer.array(${value}, ${element})`
  const condition = nullCondition(struct, field)
  return condition === undefined
    ? [write]
    : [`  if (!(${condition})) required(${value}, '${struct.name}.${field.name}')`, write]
}

function writeElement(table: Table, field: Field, value: string): string {
  return table.structs.has(field.type)
    ? `write${field.type}(writer, ${value}${versionFor(table, field)})`
    : `writer.${field.type}(${value})`
}

function writeExpression(table: Table, struct: Struct, field: Field, value: string): string {
  if (isSingleStruct(field)) {
    if (field.nullable === undefined) return writeElement(table, field, value)
    return `writer.int8(${value} === undefined ? -1 : 1)\nif (${value} !== undefined) ${writeElement(table, field, value)}`
  }
  if (field.nullable === undefined) return writeElement(table, field, value)
  const nullable = `writer.nullable${upperFirst(field.type)}(${value})`
  const condition = nullCondition(struct, field)
  if (condition === undefined) return nullable
  const always = `writer.${field.type}(required(${value}, '${struct.name}.${field.name}'))`
  return `if (${condition}) ${nullable}\nelse ${always}`
}

function upperFirst(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1)
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1)
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const jar = process.argv[2] === '--compare' ? process.argv[3] : undefined
  if (jar === undefined) {
    for (const [name, text] of generate()) writeFileSync(join(codecDirectory, name), format(name, text))
  } else {
    const { compared, differences } = compareWithJar(readTable(), jar)
    for (const line of differences) console.log(line)
    console.log(`${compared} messages compared, ${differences.length} differ`)
    process.exitCode = differences.length === 0 ? 0 : 1
  }
}
