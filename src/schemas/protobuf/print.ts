/** A file as text, in Confluent's layout. */
import type { Declared, Enum, Field, Message, Option, OptionValue, ProtoFile, Range, Scope } from './file.ts'
import { fieldNumberMax } from './file.ts'
import { quote } from './literals.ts'

export function printProto(file: ProtoFile): string {
  const head = [`syntax = "${file.syntax}";`, ...(file.package === '' ? [] : [`package ${file.package};`])]
  const imports = file.imports
    .toSorted((a, b) => Number(a.isPublic) - Number(b.isPublic))
    .map(({ path, isPublic }) => `import ${isPublic ? 'public ' : ''}${quote(path)};`)
  const services = file.services.flatMap((service) => {
    const methods = service.methods.flatMap((method) => {
      const input = `${method.isInputStream ? 'stream ' : ''}${method.input}`
      const output = `${method.isOutputStream ? 'stream ' : ''}${method.output}`
      const signature = `rpc ${method.name} (${input}) returns (${output})`
      return method.options.length === 0 ? [`${signature};`] : block(signature, optionLines(method))
    })
    return block(`service ${service.name}`, sections(optionLines(service), methods))
  })
  const lines = sections(head, imports, optionLines(file), typeLines(file), extensionLines(file), services)
  return `${lines.join('\n')}\n`
}

function typeLines({ messages, enums }: Scope): string[] {
  return [...messages.flatMap(messageLines), ...enums.flatMap(enumLines)]
}

function messageLines(message: Message): string[] {
  const byOneof = new Map<string | undefined, string[]>()
  for (const field of message.fields) {
    const lines = byOneof.get(field.oneof) ?? []
    byOneof.set(field.oneof, lines)
    lines.push(fieldLine(field))
  }
  const oneofs = message.oneofs.flatMap((oneof) =>
    block(`oneof ${oneof.name}`, sections(optionLines(oneof), byOneof.get(oneof.name) ?? [])),
  )
  const body = sections(
    rangeLines('reserved', message.reserved),
    optionLines(message),
    byOneof.get(undefined) ?? [],
    oneofs,
    rangeLines('extensions', message.extensionRanges),
    extensionLines(message),
    typeLines(message),
  )
  return block(`message ${message.name}`, body)
}

function enumLines(type: Enum): string[] {
  const values = type.values.map(({ name, number, options }) => `${name} = ${number}${inline(options)};`)
  return block(`enum ${type.name}`, [
    ...rangeLines('reserved', type.reserved),
    ...optionLines(type),
    ...values,
  ])
}

function extensionLines({ extensions }: Scope): string[] {
  return extensions.flatMap((field) => block(`extend ${field.extendee}`, [fieldLine(field)]))
}

function fieldLine({ label, type, keyType, name, number, options }: Field): string {
  const fullType = keyType === undefined ? type : `map<${keyType}, ${type}>`
  return `${label === undefined ? '' : `${label} `}${fullType} ${name} = ${number}${inline(options)};`
}

function rangeLines(keyword: string, ranges: readonly (string | Range)[]): string[] {
  return ranges.map((range) => {
    if (typeof range === 'string') return `${keyword} ${quote(range)};`
    const [first, last] = range
    return `${keyword} ${first}${first === last ? '' : ` to ${last >= fieldNumberMax ? 'max' : last}`};`
  })
}

function optionLines({ options }: Pick<Declared, 'options'>): string[] {
  return options.map(({ name, value }) => `option ${name} = ${valueText(value)};`)
}

function inline(options: readonly Option[]): string {
  const texts = options.map(({ name, value }) => `${name} = ${valueText(value)}`)
  return texts.length === 0 ? '' : ` [${texts.join(', ')}]`
}

function valueText(value: OptionValue): string {
  if (typeof value === 'string') return value
  if (!('fields' in value)) return `[${value.map(valueText).join(', ')}]`
  return `{${value.fields.map((field) => ` ${field.name}: ${valueText(field.value)}`).join(',')} }`
}

function block(head: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [`${head} {}`] : [`${head} {`, ...lines.map((line) => line && `  ${line}`), '}']
}

/** Joins the parts that have lines, with an empty line between them. */
function sections(...parts: readonly (readonly string[])[]): string[] {
  return parts.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1)
}
