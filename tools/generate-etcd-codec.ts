// Generates the codecs of src/etcd/codec from messages.txt, one file for each section. Run it after a change of messages.txt.
// src/etcd/codec/oracle.test.ts fails if the committed files are out of date.
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const codecDirectory: string = join(import.meta.dirname, '..', 'src', 'etcd', 'codec')

export interface Field {
  readonly number: number
  readonly name: string
  readonly type: string
  readonly repeated: boolean
  /** A scalar that can be missing: undefined differs from 0 and from empty. */
  readonly optional: boolean
  readonly oneof: boolean
  /** Name and type in etcd's .proto files. An embedded message and a field with a missing type have the type of `type`. */
  readonly etcdName: string
  readonly etcdType: string
}
export interface Message {
  readonly name: string
  /** Other messages of etcd that have the same fields. */
  readonly aliases: readonly string[]
  readonly isChoice: boolean
  readonly file: string
  readonly fields: Field[]
}

interface Scalar {
  readonly typescript: string
  readonly initial: string
  readonly wireType: number
  readonly read: string
  readonly write: string
  /** Writes also the default, for elements of lists and optional fields. */
  readonly writeElement?: string
}
const scalars: Readonly<Record<string, Scalar>> = {
  count: {
    typescript: 'number',
    initial: '0',
    wireType: 0,
    read: 'count',
    write: 'count',
    writeElement: 'countAlways',
  },
  id: { typescript: 'bigint', initial: '0n', wireType: 0, read: 'id', write: 'id' },
  uid: { typescript: 'bigint', initial: '0n', wireType: 0, read: 'uid', write: 'id' },
  enum: { typescript: 'number', initial: '0', wireType: 0, read: 'enumeration', write: 'enumeration' },
  u32: {
    typescript: 'number',
    initial: '0',
    wireType: 0,
    read: 'u32',
    write: 'u32',
    writeElement: 'u32Always',
  },
  bool: {
    typescript: 'boolean',
    initial: 'false',
    wireType: 0,
    read: 'bool',
    write: 'bool',
    writeElement: 'boolAlways',
  },
  bytes: {
    typescript: 'Uint8Array',
    initial: 'emptyBytes',
    wireType: 2,
    read: 'byteString',
    write: 'byteString',
    writeElement: 'byteStringAlways',
  },
  string: {
    typescript: 'string',
    initial: "''",
    wireType: 2,
    read: 'text',
    write: 'text',
    writeElement: 'textAlways',
  },
}

/** Types in etcd where messages.txt names no other. */
const etcdTypes: Readonly<Record<string, string>> = {
  count: 'int64',
  id: 'int64',
  uid: 'uint64',
  u32: 'uint32',
}

/** The lines of messages.txt without those that only matter for the gateway: enumerations, services and their methods. */
function readLines(): { messages: string[]; others: string[] } {
  const lines = readFileSync(join(codecDirectory, 'messages.txt'), 'utf8').split('\n')
  const kept = lines.filter((line) => line !== '' && !line.startsWith('#'))
  const services = kept.findIndex((line) => line.startsWith('service '))
  const isEnumeration = (line: string): boolean => line.startsWith('enumeration ')
  return {
    messages: kept.slice(0, services).filter((line) => !isEnumeration(line)),
    others: [...kept.filter(isEnumeration), ...kept.slice(services)],
  }
}

export function readMessages(): Message[] {
  const messages: Message[] = []
  let file = ''
  for (const line of readLines().messages) {
    const header = /^(file|message|choice) ([\w-]+)(?: \((.*)\))?$/.exec(line)
    if (header?.[1] === 'file') file = header[2] ?? ''
    else if (header) {
      const aliases = (header[3] ?? '').split(', ').filter((alias) => alias !== '')
      messages.push({ name: header[2] ?? '', aliases, isChoice: header[1] === 'choice', file, fields: [] })
    } else {
      const field =
        /^ {2}(oneof )?(\d+) (\w+) (repeated |optional )?(\w+)(?: (?!as )([\w.]+))?(?: as (\w+))?$/.exec(line)
      if (!field) throw new Error(`messages.txt: cannot parse "${line}"`)
      const [, oneof, number, name = '', rule, type = '', etcdType, etcdName] = field
      messages.at(-1)?.fields.push({
        oneof: oneof !== undefined,
        number: Number(number),
        name,
        repeated: rule === 'repeated ',
        optional: rule === 'optional ',
        type,
        etcdName: etcdName ?? name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
        etcdType: etcdType ?? etcdTypes[type] ?? type,
      })
    }
  }
  return messages
}

/** Returns the unformatted text of each file by its name. */
export function generate(): Map<string, string> {
  const messages = readMessages()
  const files = new Map<string, string>()
  for (const file of new Set(messages.map((message) => message.file))) {
    const own = messages.filter((message) => message.file === file)
    const body = own.flatMap((message) => [...typeOf(message), ...decoderOf(message), ...encoderOf(message)])
    const imports = importsOf(file, body.join('\n'), messages)
    const head = '// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.'
    files.set(`${file}.ts`, [head, ...imports, '', ...body, ''].join('\n'))
  }
  files.set('schema-text.ts', schemaText(messages.filter(isOfApi)))
  return files
}

/** Other messages are only stored. */
export function isOfApi({ file }: Message): boolean {
  return file !== 'job-rows'
}

/** The API in etcd's words, for descriptors.ts. */
function schemaText(messages: readonly Message[]): string {
  const lines = messages.flatMap(({ name, aliases, isChoice, fields }) => {
    const texts = fields.map(({ number, etcdName, etcdType, repeated, optional, oneof }) => {
      const rule = isChoice || oneof ? 'oneof ' : repeated ? 'repeated ' : optional ? 'optional ' : ''
      return `${rule}${etcdType} ${etcdName} ${number}`
    })
    // A group of names for each line, so that no line gets too long.
    return wrapped([name, ...aliases], ' ').flatMap((names) => [
      `message ${names}`,
      ...wrapped(texts, '; ').map((line) => `  ${line}`),
    ])
  })
  return [
    '// Generated from messages.txt by tools/generate-etcd-codec.ts. Do not edit.',
    'export const schemaText: string = `',
    ...lines,
    ...readLines().others,
    '`',
    '',
  ].join('\n')
}

/** Joins texts to lines of about 100 characters. */
function wrapped(texts: readonly string[], separator: string): string[] {
  const lines: string[] = []
  for (const text of texts) {
    const last = lines.at(-1)
    if (last === undefined || last.length + text.length > 100) lines.push(text)
    else lines[lines.length - 1] = `${last}${separator}${text}`
  }
  return lines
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

function importsOf(file: string, body: string, messages: readonly Message[]): string[] {
  const uses = (word: string): boolean => new RegExp(`\\b${word}\\b`).test(body)
  const lines: string[] = []
  if (uses('emptyBytes')) lines.push("import { emptyBytes } from '../../base/util/index.ts'")
  for (const other of new Set(messages.map((message) => message.file))) {
    if (other === file) continue
    const names = messages
      .filter((message) => message.file === other)
      .flatMap((message) => [`type ${message.name}`, `read${message.name}`, `write${message.name}`])
      .filter((name) => uses(name.replace('type ', '')))
    if (names.length > 0) lines.push(`import { ${names.join(', ')} } from './${other}.ts'`)
  }
  const reader = uses('new MessageReader') ? 'MessageReader' : 'type MessageReader'
  lines.push(`import { ${reader}, type MessageWriter${uses('writer') ? ', writer' : ''} } from './wire.ts'`)
  return lines
}

/** Other messages occur only inside of these, so they need no exported encoder and decoder. */
function isTopLevel(message: Message): boolean {
  return /(Request|Response|Command|Row)$/.test(message.name)
}

function grammarOf(message: Message): string[] {
  const names = [message.name, ...message.aliases].join(', ')
  const fields = message.fields.map(
    ({ name, number, type, repeated, optional }) =>
      `${name} ${repeated ? 'repeated ' : optional ? 'optional ' : ''}${type}=${number}`,
  )
  const rule = message.isChoice ? `one of { ${fields.join(' | ')} }` : `{ ${fields.join(', ')} }`
  const words = `${names} ${rule}`.replaceAll(', }', ' }').split(' ')
  const lines = ['']
  for (const word of words) {
    if ((lines.at(-1) ?? '').length + word.length > 100) lines.push('')
    lines[lines.length - 1] += ` ${word}`
  }
  return lines.length === 1 ? [`/**${lines[0]} */`] : ['/**', ...lines.map((line) => ` *${line}`), ' */']
}

function typescriptOf(field: Field): string {
  const scalar = scalars[field.type]
  const type = scalar ? scalar.typescript : field.type
  if (field.repeated) return `readonly ${type}[]`
  return scalar && !field.optional ? type : `${type} | undefined`
}

function typeOf(message: Message): string[] {
  const lines = grammarOf(message)
  if (message.isChoice) {
    lines.push(`export type ${message.name} =`)
    for (const field of message.fields) {
      lines.push(`  | { readonly kind: '${field.name}'; readonly ${field.name}: ${field.type} }`)
    }
    return [...lines, "  | { readonly kind: 'none' }", '']
  }
  if (message.fields.length === 0) return [...lines, `export type ${message.name} = object`, '']
  lines.push(`export interface ${message.name} {`)
  for (const field of message.fields) lines.push(`  readonly ${field.name}: ${typescriptOf(field)}`)
  return [...lines, '}', '']
}

function decoderOf(message: Message): string[] {
  const { name, fields } = message
  const known = fields.map((field) => field.number).join(', ')
  const lines = isTopLevel(message)
    ? [
        `export function decode${name}(bytes: Uint8Array): ${name} {`,
        `  return read${name}(new MessageReader(bytes))`,
        '}',
      ]
    : []
  lines.push(
    `const fieldsOf${name}: readonly number[] = [${known}]`,
    `export function read${name}(reader: MessageReader): ${name} {`,
  )
  if (message.isChoice) lines.push(`  let choice: ${name} = { kind: 'none' }`)
  else for (const field of fields) lines.push(`  ${initialOf(field)}`)
  lines.push('  while (reader.position < reader.end) {', '    const tag = reader.tag()', '    switch (tag) {')
  for (const field of fields) lines.push(...decoderCaseOf(message, field))
  lines.push('      default:', `        reader.skip(tag, fieldsOf${name})`, '    }', '  }')
  const result = message.isChoice ? 'choice' : `{ ${fields.map((field) => field.name).join(', ')} }`
  return [...lines, `  return ${result}`, '}', '']
}

function initialOf(field: Field): string {
  const scalar = scalars[field.type]
  const type = scalar ? scalar.typescript : field.type
  if (field.repeated) return `const ${field.name}: ${type}[] = []`
  if (scalar === undefined || field.optional) return `let ${field.name}: ${type} | undefined`
  return `let ${field.name}: ${type} = ${scalar.initial}`
}

function tagOf(field: Field, wireType: number): string {
  return `0x${((field.number << 3) | wireType).toString(16)}`
}

function decoderCaseOf(message: Message, field: Field): string[] {
  const scalar = scalars[field.type]
  if (scalar === undefined) {
    const read = `read${field.type}(reader)`
    const assignment = message.isChoice
      ? `choice = { kind: '${field.name}', ${field.name}: ${read} }`
      : field.repeated
        ? `${field.name}.push(${read})`
        : `${field.name} = ${read}`
    return [
      `      case ${tagOf(field, 2)}: {`,
      '        const outer = reader.open()',
      `        ${assignment}`,
      '        reader.close(outer)',
      '        break',
      '      }',
    ]
  }
  const read = `reader.${scalar.read}()`
  const lines = [`      case ${tagOf(field, scalar.wireType)}:`]
  if (field.oneof) {
    for (const other of message.fields) {
      if (!other.oneof || other === field) continue
      lines.push(`        ${other.name} = ${scalars[other.type]?.initial}`)
    }
  }
  lines.push(field.repeated ? `        ${field.name}.push(${read})` : `        ${field.name} = ${read}`)
  lines.push('        break')
  if (field.repeated && field.type === 'enum') {
    lines.push(
      `      case ${tagOf(field, 2)}:`,
      `        reader.packedEnumerations(${field.name})`,
      '        break',
    )
  }
  return lines
}

function encoderOf(message: Message): string[] {
  const { name } = message
  const lines = isTopLevel(message)
    ? [
        `export function encode${name}(message: ${name}): Uint8Array {`,
        '  writer.begin()',
        `  write${name}(writer, message)`,
        '  return writer.finish()',
        '}',
      ]
    : []
  if (message.fields.length === 0) {
    return [...lines, `export function write${name}(_to: MessageWriter, _message: ${name}): void {}`, '']
  }
  lines.push(`export function write${name}(to: MessageWriter, message: ${name}): void {`)
  if (message.isChoice) {
    lines.push('  const mark = to.mark()', '  switch (message.kind) {')
    for (const field of message.fields) {
      lines.push(`    case '${field.name}':`, `      write${field.type}(to, message.${field.name})`)
      lines.push(`      to.embedded(${tagOf(field, 2)}, mark)`, '      break')
    }
    return [...lines, '  }', '}', '']
  }
  const falling = [...message.fields].sort((left, right) => right.number - left.number)
  for (const field of falling) lines.push(...encoderStepOf(field))
  return [...lines, '}', '']
}

function encoderStepOf(field: Field): string[] {
  const scalar = scalars[field.type]
  const value = `message.${field.name}`
  if (scalar && field.repeated && field.type === 'enum') {
    return [`  to.packedEnumerations(${tagOf(field, 2)}, ${value})`]
  }
  const loop = [`  for (let i = ${value}.length - 1; i >= 0; i--) {`]
  if (scalar) {
    const tag = tagOf(field, scalar.wireType)
    if (field.optional) return [`  if (${value} !== undefined) to.${scalar.writeElement}(${tag}, ${value})`]
    if (!field.repeated) return [`  to.${scalar.write}(${tag}, ${value})`]
    return [...loop, `    to.${scalar.writeElement}(${tag}, ${value}[i] as ${scalar.typescript})`, '  }']
  }
  const embedded = (element: string): string[] => [
    '    const mark = to.mark()',
    `    write${field.type}(to, ${element})`,
    `    to.embedded(${tagOf(field, 2)}, mark)`,
    '  }',
  ]
  if (field.repeated) return [...loop, ...embedded(`${value}[i] as ${field.type}`)]
  return [`  if (${value} !== undefined) {`, ...embedded(value)]
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const [name, text] of generate()) writeFileSync(join(codecDirectory, name), format(name, text))
}
